// Package gotrap separates the traps and logs of a Go package into the program's own text and its stack frames. The
// results are never replicated.
package gotrap
