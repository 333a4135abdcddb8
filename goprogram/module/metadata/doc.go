// Package metadata names what the build of a Go package stores in its module, and maps its Candid names to those of the
// source (gonames.go). It is separate from the build so that a replica can read a module's metadata without linking
// Go's type checker.
package metadata
