//go:build unix && !darwin

package history

import (
	"os"
	"strings"
)

// Boot returns the machine's boot ID, which changes on every reboot, or "" if it is unavailable.
func (*Dir) Boot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
