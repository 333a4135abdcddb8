// Package buildid has the release number, and identifies the running executable. A commit does not: the toolchain and
// its flags also affect the course of a simulation. Its functions may be called from any goroutine.
package buildid
