// Package omitted rewrites the arguments of a Go package's methods so that their empty slices and maps are nil, and
// back.
//
// Candid has no nil vector, but a field that a message lacks keeps its zero value (see package codec). So [Omit] takes
// fields out of the message's record types, and [Restore] puts them back. A whole argument, an element of a list and the
// value of a map cannot be omitted.
package omitted
