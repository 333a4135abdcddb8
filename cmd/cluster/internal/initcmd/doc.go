// Package initcmd implements `cluster init`, which writes an example project, and `cluster build`.
//
// The default project is a bank in ordinary Go. With --lang, every language has the same counter canister: it reads an
// argument, replies, prints, traps, and keeps its count across an upgrade. Its build.sh builds counter.wasm and keeps
// function names for the stack traces in `cluster logs`.
//
// The directory files has one subdirectory per language. The Go files there end in .txt, so that they are not part of
// this module.
package initcmd
