// Package goterms words output for a user who brought a Go package: methods have their names in the source, values
// look as in Go, and a canister is a program.
//
// Verdicts, histories and refusals are stored or replicated, so they keep the module's names. Terms.Render spells the
// parts of a wording.Text for a reader, and never looks into the user's text. Terms.JSON does so for --json.
package goterms
