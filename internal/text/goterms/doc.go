// Package goterms words output for a user who brought a Go package: methods have their names in the source, values
// look as in Go, and a canister is a program.
//
// Verdicts, histories and refusals are stored or replicated, so they keep the module's names. Terms.Text converts such
// a text when it is shown. JSON is never converted.
package goterms
