package mapped

import "errors"

// [Map] wraps these errors to explain why mmap failed.
var (
	ErrRefused        = errors.New("its file system refuses shared memory mappings")
	ErrNoAddressSpace = errors.New("the process may not map more memory")
)
