// Package testbuild finds the flags, and the code of Lockstep, with which the running test binary was built.
//
// A binary records only some flags: never -overlay, -modfile or -mod, and -ldflags only without -trimpath. So they
// are read from the command line of the go test that has started the binary, where the system shows it.
package testbuild
