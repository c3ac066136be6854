package mapped

import "errors"

// These errors say why a file cannot be mapped. The error of [Map] wraps them.
var (
	ErrRefused        = errors.New("its file system refuses shared memory mappings")
	ErrNoAddressSpace = errors.New("the process may not map more memory")
)
