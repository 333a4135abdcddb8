// Package argcheck asks a Go package's module whether its unmarshalers refuse a value in a generated argument. Candid
// bypasses them, so such a value would break a program that relies on their checks.
//
//	Candid argument ─▶ the query metadata.InspectExport, on a private installation ─▶ Verdict
//
// A search sends the same query, so both agree on which values count.
//
// Unless the host fails, a Verdict depends only on the module, its install argument and the question. A Checker is
// safe for concurrent use.
package argcheck
