// Package argcheck asks a Go package's module whether its unmarshalers refuse a value in a generated argument. Candid
// bypasses them, so such a value would break a program that relies on their checks.
//
//	Candid argument ─▶ the query metadata.InspectExport, on a private installation ─▶ Verdict
//
// A search sends the same query, but in its current state and with more fuel. A Checker asks in the initial state.
//
// Unless the host fails, a Verdict depends only on the module, its Setup and the question. A simulation's process has
// no Checker: it receives generated calls. A Checker is safe for concurrent use.
package argcheck
