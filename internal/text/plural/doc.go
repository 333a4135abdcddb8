// Package plural writes a number with its noun. It imports only the standard library, since fsmtest links it. For
// numbers with thousands separators, see display.Count.
package plural
