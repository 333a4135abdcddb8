// Package probe measures the path of a call through the user's code. Package proposal inserts a call of Hit into each
// block. The user's goroutines may race in it, which at worst misleads the search.
package probe
