package lotfile

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"parking/lot/spans"
)

// This file has what "save" needs to show that replacing a file loses nothing. "load" ignores all of it.

// Changes is a set of change IDs: for each replica, as NAME/INCARNATION, a set of sequence numbers.
type Changes map[string]spans.Set

// Covers reports whether c contains all of o.
func (c Changes) Covers(o Changes) bool {
	for replica, seqs := range o {
		if len(seqs.Without(c[replica])) > 0 {
			return false
		}
	}
	return true
}

// Coverage is the stored form of [Changes]. It lists every change that may have shaped a file's lot.
type Coverage struct {
	Seen    map[string]uint64    `json:"seen,omitempty"`    // each replica's highest sequence number
	Missing map[string]spans.Set `json:"missing,omitempty"` // the gaps below it, which may never be filled
}

// Coverage converts c to its stored form.
func (c Changes) Coverage() Coverage {
	v := Coverage{Seen: make(map[string]uint64), Missing: make(map[string]spans.Set)}
	for replica, seqs := range c {
		v.Seen[replica] = seqs.Last()
		if gaps := UpTo(seqs.Last()).Without(seqs); len(gaps) > 0 {
			v.Missing[replica] = gaps
		}
	}
	return v
}

// UpTo returns the sequence numbers from 1 to last.
func UpTo(last uint64) spans.Set {
	if last == 0 {
		return nil
	}
	return spans.Set{{First: 1, Last: last}}
}

// trailer returns the end of a file, given the hash of everything before it.
func trailer(sum []byte) string { return fmt.Sprintf(`,"checksum":"%.16x"}`+"\n", sum) }

// A Hash identifies the bytes of a file.
type Hash = [sha256.Size]byte

// Inspect returns the hash of the file at path. If the file is exactly as [Lot.Write] wrote it, Inspect also returns the
// changes that it covers. Otherwise changes is empty.
func Inspect(path string) (sum Hash, changes Changes, err error) {
	f, err := os.Open(path)
	if err != nil {
		return sum, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return sum, nil, err
	}
	hash := sha256.New()
	bodySize := info.Size() - int64(len(trailer(sum[:])))
	if _, err := io.CopyN(hash, f, bodySize); err != nil {
		return sum, nil, err
	}
	want := trailer(hash.Sum(nil))
	end, err := io.ReadAll(io.TeeReader(f, hash))
	sum = Hash(hash.Sum(nil))
	if err != nil || string(end) != want {
		return sum, nil, err
	}

	var head Coverage
	firstLine, _ := bufio.NewReader(io.NewSectionReader(f, 0, bodySize)).ReadString('\n')
	_ = json.Unmarshal([]byte(firstLine+"]}"), &head) // the checksum vouches for the syntax
	changes = make(Changes)
	for replica, last := range head.Seen {
		changes[replica] = UpTo(last).Without(head.Missing[replica])
	}
	return sum, changes, nil
}
