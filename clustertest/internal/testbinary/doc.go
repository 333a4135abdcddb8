// Package testbinary inspects the running test binary: how it was built, and what its goroutines do.
//
// # The build
//
// [Flags] and [Lockstep] find the flags, and the code of Lockstep, with which the binary was built.
//
// A binary records only some flags: never -overlay, -modfile or -mod, and -ldflags only without -trimpath. So they
// are read from the command line of the go test that has started the binary, where the system shows it.
//
// # Stalls and panics
//
// Virtual time advances when every goroutine of a testing/synctest bubble is durably blocked. A goroutine that waits
// for a sync.Mutex is not. So if the mutex's holder sleeps or waits for a call, both wait for ever. [AwaitStall] finds
// that state. A slow bubble always has a goroutine that can run, and is never reported.
//
// [OwnPanic] tells a panic of the test's code from one of a replica. [AllStacks] lets the caller inspect the goroutines
// of a bubble.
package testbinary
