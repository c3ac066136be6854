//go:build unix && !darwin

package history

import (
	"os"
	"strings"
)

// Boot returns a text that changes with each boot of this computer, or "" if it is unknown.
func (*Dir) Boot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
