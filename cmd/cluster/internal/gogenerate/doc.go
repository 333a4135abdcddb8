// Package gogenerate finds the //go:generate lines that write a package's typed client, for `cluster up --watch`.
//
//	module ──▶ Go files ──▶ lines, split as by go generate ──▶ cluster build DIR --client OUT
//
// It only parses the lines, and runs no command: saving a file must not execute code on the developer's machine.
//
// Build constraints are ignored. Users run such lines with -tags or by naming the file, and neither changes the client.
package gogenerate
