package repl

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"parking/node/testkit"
	"parking/node/testkit/fulldisk"
)

// Saving through a symlink must fsync both the target's directory and the link's, which holds the backup. If a sync
// fails, the save must still succeed. fulldisk.Inject checks that the sync is attempted.
func TestSaveSyncsDirectoriesAndToleratesFailure(t *testing.T) {
	for name, fault := range map[string]fulldisk.Fault{
		"sync of the file's directory":   {Calls: []string{"fsync"}, Error: "EINVAL", When: "1+", Files: []string{"real"}},
		"sync of the backup's directory": {Calls: []string{"fsync"}, Error: "EIO", When: "1+", Files: []string{""}},
		"open":                           {Calls: []string{"openat"}, Error: "EACCES", When: "1+", Files: []string{"real"}},
	} {
		t.Run(name, func(t *testing.T) {
			fulldisk.Inject(t, fault, func(dir string) {
				old := fileWith(otherVehicle)
				if err := errors.Join(os.Mkdir(dir+"/real", 0o700), os.Symlink("real/lot", dir+"/link")); err != nil {
					t.Fatal(err)
				}
				writeFiles(t, dir, map[string]string{"real/lot": old})

				_, err := saveSmallLot(t, dir, "link")

				if err != nil {
					t.Errorf("saving despite the failure: got %v, want success", err)
				}
				checkContent(t, dir+"/link.bak", old)
			})
		})
	}
}

// If the old file's group can't be kept, its rights must not pass to the user's own group, in the new file or the backup. Nor
// may a group that was shut out gain the rights of others.
func TestLostGroupLosesItsRights(t *testing.T) {
	fulldisk.Inject(t, fulldisk.Fault{Calls: []string{"fchown"}, Error: "EPERM", When: "1+"}, func(dir string) {
		for old, want := range map[os.FileMode]os.FileMode{0o640: 0o600, 0o664: 0o604, 0o604: 0o600} {
			name := fmt.Sprintf("lot%o", old)
			writeFiles(t, dir, map[string]string{name: fileWith(otherVehicle)})
			if err := os.Chmod(filepath.Join(dir, name), old); err != nil {
				t.Fatal(err)
			}

			if _, err := saveSmallLot(t, dir, name); err != nil {
				t.Fatalf("saving without the right to change the group: got %v, want success", err)
			}

			for _, file := range []string{name, name + ".bak"} {
				info, err := os.Stat(filepath.Join(dir, file))
				if err != nil {
					t.Fatal(err)
				}
				if info.Mode() != want {
					t.Errorf("after saving over a file with mode %v, %s has mode %v, want %v", old, file, info.Mode(), want)
				}
			}
		}
	})
}

// A bind-mounted file can't be replaced, so "save" must suggest mounting its directory instead, even if the save fails
// before the rename because the directory is read-only, as is common in containers.
func TestSaveToMountedFile(t *testing.T) {
	for name, isReadOnly := range map[string]bool{"writable directory": false, "read-only directory": true} {
		t.Run(name, func(t *testing.T) {
			hostDir := t.TempDir()
			fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) {
				before := map[string]string{"lot": fileWith(otherVehicle)}
				writeFiles(t, hostDir, before)
				writeFiles(t, d.Dir, map[string]string{"lot": ""})
				testkit.Needs(t, "the right to mount a file", unix.Mount(hostDir+"/lot", d.Dir+"/lot", "", unix.MS_BIND, ""))
				if isReadOnly {
					testkit.Needs(t, "the right to remount a disk", unix.Mount("", d.Dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
				}

				_, err := saveSmallLot(t, d.Dir, "lot")

				if want := "mount its directory instead"; !strings.HasSuffix(fmt.Sprint(err), want) {
					t.Errorf("saving to a mounted file: got %v, want an error that ends in %q", err, want)
				}
				if after := readFiles(t, d.Dir); !maps.Equal(after, before) {
					t.Errorf("after the failed save: got the files %q, want %q", after, before)
				}
			})
		})
	}
}

// aclWithReader encodes a POSIX ACL that grants read access to uid but not to the owning group. The file's mode still
// shows as 0640.
func aclWithReader(uid int) []byte {
	const version, noID = 2, 1<<32 - 1
	const owner, user, group, mask, others = 0x01, 0x02, 0x04, 0x10, 0x20
	entries := []struct {
		Tag, Rights uint16
		ID          uint32
	}{{owner, 6, noID}, {user, 4, uint32(uid)}, {group, 0, noID}, {mask, 4, noID}, {others, 0, noID}}
	acl, _ := binary.Append(binary.LittleEndian.AppendUint32(nil, version), binary.LittleEndian, entries)
	return acl
}

// The new file and the backup must have the old file's ACL, or none if it had none. Losing an ACL would let the owning
// group read them, and inheriting the directory's default ACL would let another user do so.
func TestSaveKeepsAccessControlList(t *testing.T) {
	const fileACL, defaultACL = "system.posix_acl_access", "system.posix_acl_default"
	acl := aclWithReader(os.Getuid())
	for name, c := range map[string]struct {
		path, attribute string
		want            []byte
	}{
		"list on the file":           {"lot", fileACL, acl},
		"list only on its directory": {".", defaultACL, nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFiles(t, dir, map[string]string{"lot": fileWith(otherVehicle)})
			testkit.Needs(t, "access control lists", unix.Setxattr(filepath.Join(dir, c.path), c.attribute, acl, 0))

			if _, err := saveSmallLot(t, dir, "lot"); err != nil {
				t.Fatalf("saving: got %v, want success", err)
			}

			for _, file := range []string{"lot", "lot.bak"} {
				got := make([]byte, len(acl))
				n, err := unix.Getxattr(filepath.Join(dir, file), fileACL, got)
				if errors.Is(err, unix.ENODATA) {
					n = 0
				} else if err != nil {
					t.Fatal(err)
				}
				if !bytes.Equal(got[:n], c.want) {
					t.Errorf("after saving, %s has the list %q, want %q", file, got[:n], c.want)
				}
			}
		})
	}
}

// When saving through a symlink, the backup must go beside the link, or beside its target if the link's directory is
// read-only. Root ignores permissions, so the test puts the link on a disk that it can remount read-only.
func TestBackupThroughLink(t *testing.T) {
	for name, isReadOnly := range map[string]bool{"writable": false, "read-only": true} {
		t.Run(name, func(t *testing.T) {
			targetDir, err := filepath.EvalSymlinks(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) {
				old := fileWith(otherVehicle)
				writeFiles(t, targetDir, map[string]string{"lot": old})
				if err := os.Symlink(filepath.Join(targetDir, "lot"), filepath.Join(d.Dir, "link")); err != nil {
					t.Fatal(err)
				}
				wantName := "link.bak"
				wantPath := filepath.Join(d.Dir, wantName)
				if isReadOnly {
					testkit.Needs(t, "the right to remount a disk", unix.Mount("", d.Dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
					wantName = filepath.Join(targetDir, "lot.bak")
					wantPath = wantName
				}

				note, err := saveSmallLot(t, d.Dir, "link")

				if err != nil {
					t.Fatalf("saving through the link: got %v, want success", err)
				}
				if want := "note: kept the old file as " + wantName + " because it " + editedReason + "\n"; note != want {
					t.Errorf("saving through the link: got the note %q, want %q", note, want)
				}
				if got, err := os.ReadFile(wantPath); string(got) != old {
					t.Errorf("reading the backup: got %q, %v; want %q", got, err, old)
				}
				if got := readFiles(t, targetDir)["lot"]; got == old {
					t.Errorf("reading the link's target: got the old lot %q, want the new one", got)
				}
			})
		})
	}
}
