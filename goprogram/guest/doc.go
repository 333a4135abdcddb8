// Package guest is the part of a Go package's module that is the same for all packages. It is compiled for wasip1 by the
// user's toolchain, so it and its subpackages use only the standard library. Only protocall also uses the
// program's own protobuf.
//
//	export ──▶ Method.Update ──codec──▶ the user's method ──codec──▶ reply
//	                          a panic, or waiting for ever ──▶ trap with file and line
//	upgrade ──▶ PreUpgrade ──state──▶ stable memory ──state──▶ PostUpgrade
//
// background.go finds the goroutines and timers that an upgrade would lose, and collector.go keeps Go's collector within
// a message's fuel. Both need the runtime's internals, which only internals_unsafe.go knows.
//
// json.go serves calls in JSON, with package jsoncall in place of codec. They reuse one buffer and each method's
// variables, since garbage dirties pages.
//
// burst.go has the faster calls that only a search makes.
//
// Only the files that import ic0 or link to the runtime need wasip1. The tests run the rest on the host, with fakes of
// ic0 (see ic0_linux.go) and of runtimeInternals.
//
// One message runs at a time. Other goroutines run only while it waits, and after an update until all are blocked.
package guest
