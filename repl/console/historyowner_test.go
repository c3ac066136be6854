package console

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parking/node/testkit"
	"parking/repl/settings"
)

// sudo may leave HOME pointing at the user's directory. The history file and directories that root creates there must
// belong to that user.
func TestHistoryUnderSudo(t *testing.T) {
	const user = 4321
	home := t.TempDir()
	testkit.GiveAway(t, home, user, user)
	c := &Console{
		Terminal: &Terminal{TerminalFlags: settings.TerminalFlags{Env: settings.Env{"HOME=" + home}}, Remarks: new(remarkWriter)},
		Node:     Node{Cluster: "parking", Die: func() {}},
	}
	_, keeper := c.loadHistory()
	for _, line := range []string{"creates the file", "replaces the file"} {
		keeper.save(line)
		for path := keeper.file.path; path != home; path = filepath.Dir(path) {
			info, err := os.Stat(path)
			if err != nil {
				t.Fatal(err)
			}
			if owner := info.Sys().(*syscall.Stat_t).Uid; owner != user {
				t.Errorf("when root %s, %s belongs to user %d", line, path, owner)
			}
		}
	}
}
