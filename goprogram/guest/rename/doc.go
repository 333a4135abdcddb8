// Package rename reads the tag that gives a field's former names:
//
//	Tries int `lockstep:"was=Attempts,Count"`
//
// It also has the saved form of a rename in New's argument.
// It runs inside the module and in the build, so it uses only the standard library.
package rename
