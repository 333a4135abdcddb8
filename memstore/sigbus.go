package memstore

import "runtime/debug"

// faults calls access, and reports whether it has raised SIGBUS, as on a page of a truncated or unreadable file.
func faults(access func()) (faulted bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch p := recover().(type) {
		case nil:
		case interface{ Addr() uintptr }:
			faulted = true
		default:
			panic(p)
		}
	}()
	access()
	return false
}
