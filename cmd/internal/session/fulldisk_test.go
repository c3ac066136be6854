package session

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/renameio/v2"

	"parking/node/testkit/fulldisk"
	"parking/repl/safefile"
)

func TestRecordingOnFullDisk(t *testing.T) {
	for _, file := range []string{"x.cast", "x.svg"} {
		t.Run(file, func(t *testing.T) {
			fulldisk.TestWriter(t, file, func(path string) error {
				r, err := Record(RecordConfig{Path: path, Title: "T"})
				if err != nil {
					return err
				}
				_, _ = fmt.Fprintln(r, "larry> read")
				if err := r.Close(true); err != nil {
					return fmt.Errorf("%s: %w", path, err) // TestWriter expects the path in the error, so add it as "parking demo" does
				}
				return nil
			}, fulldisk.Sync, fulldisk.Close, fulldisk.Rename)
		})
	}
}

// If the disk fills up in the middle of a recording, the previous recording must survive.
func TestDiskFullWhileRecording(t *testing.T) {
	fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) {
		path := d.Dir + "/x.cast"
		record := func(before func()) error {
			r, err := Record(RecordConfig{Path: path, Title: "T"})
			if err != nil {
				return err
			}
			_, _ = fmt.Fprintln(r, "larry> read")
			before()
			_, _ = fmt.Fprintln(r, strings.Repeat("x", 1<<13))
			return r.Close(true)
		}
		if err := record(func() {}); err != nil {
			t.Fatal(err)
		}
		old, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := record(d.Fill); err == nil || err.Error() != "no space left on device" {
			t.Errorf(`recording while the disk fills up: got error %v, want "no space left on device"`, err)
		}
		if now, err := os.ReadFile(path); err != nil || string(now) != string(old) {
			t.Errorf("the older recording is now %.200q, %v", now, err)
		}
		d.Free()
		if err := record(func() {}); err != nil {
			t.Error(err)
		}
	})
}

func TestUpdateOnFullDisk(t *testing.T) {
	create := func(path string) error {
		err := renameio.WriteFile(path, []byte("start larry\nlarry> read\n   x\n"), 0o600)
		if err != nil {
			return fmt.Errorf("%s: %w", path, safefile.Cause(err))
		}
		return nil
	}
	fulldisk.TestWriter(t, "x.park", func(path string) error {
		text, err := os.ReadFile(path)
		if err != nil {
			return create(path)
		}
		r := Report{source: string(text), updated: splitLines(string(text))}
		r.updated.replace(expectation{line: 3, text: "x"}, []string{"y", "z"})
		return r.Save(path)
	}, fulldisk.Sync, fulldisk.Close, fulldisk.Rename)
}
