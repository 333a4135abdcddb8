// Package cli holds the code that all commands share: exit codes, flag and input parsing, signal handling and
// terminal output.
package cli
