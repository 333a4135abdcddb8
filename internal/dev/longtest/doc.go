// Package longtest separates the project's long tests from its quick ones.
//
// Together, the long tests of a package can take far more than the default timeout of go test. So they run only if
// LOCKSTEP_LONG=1 asks for them, and never with -short. The Makefile sets the variable for all targets, and gives
// -short to its quick jobs.
package longtest
