//go:build !unix

package cookie

import "fmt"

// Read always fails on this platform, where it can't check that the file is private.
func Read(path string) (cookie string, err error) {
	return "", fmt.Errorf("%w: %s: only Linux and macOS have cookie files", ErrFile, path)
}
