// Package goversion has the table of the versions of Go that a user's package may be built with. The builder, the
// reader of states, the Makefile and the packaging all follow it, and a test compares the manual with it.
// CONTRIBUTING.md lists the steps that add a version.
package goversion
