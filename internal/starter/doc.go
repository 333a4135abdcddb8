// Package starter writes the small canister that cluster init begins a project with.
//
// Every language has the same counter: it reads an argument, replies, prints, traps, and keeps its count over an upgrade. Its build.sh makes
// counter.wasm and keeps the names of functions, for the stacks in cluster logs.
//
// The folder files has a folder for each language. Go's files end in .txt there, so that they are no part of this module.
package starter
