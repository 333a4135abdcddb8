// Package stdlib edits Go's standard library in an overlay, so that package sources can control the clock, random
// numbers and map order in a user's test binary.
package stdlib
