//go:build !unix

package cookie

import "fmt"

// Read always fails, because this system does not say which users can read a file.
func Read(path string) (cookie string, err error) {
	return "", fmt.Errorf("%w: %s: only Linux and macOS have cookie files", ErrFile, path)
}
