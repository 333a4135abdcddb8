// Package testbuild finds the flags with which the running test binary was built.
//
// A binary records only some of them: never -overlay, -modfile or -mod, and -ldflags only without -trimpath. So they
// are read from the command line of the go test that has started the binary, where the system shows it.
package testbuild
