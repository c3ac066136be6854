package mapped

import "runtime/debug"

// Guard calls access and reports whether it finished without a memory fault, which would otherwise kill the process
// with SIGBUS. Other panics propagate.
//
// Mapped memory can fault even after [File.Room]: a copy-on-write file system needs new space for every modified page,
// the disk can fail, and another program can truncate the file.
func Guard(access func()) (ok bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if ok {
			return
		}
		p := recover()
		if _, isFault := p.(interface{ Addr() uintptr }); !isFault {
			panic(p)
		}
	}()
	access()
	return true
}
