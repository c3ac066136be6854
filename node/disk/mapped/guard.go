package mapped

import "runtime/debug"

// Guard calls access, which reads or writes mapped memory, and reports whether it has completed. Without Guard, a fault
// ends the process with SIGBUS. [File.Room] cannot rule out faults: a copy-on-write file system needs new space for each
// page that changes, a disk may fail, and another program may shorten the file.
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
