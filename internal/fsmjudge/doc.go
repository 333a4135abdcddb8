// Package fsmjudge groups the packages that judge a raft.FSM natively, where it may use disks and cgo.
//
//	in Lockstep                     compiled into the user's test binary
//
//	fsmbuild ─────────────────────▶ machine, with image   serves the machine, and copies its state
//	       ╰──────────────────────▶ machine/probe         its kinds of command and package variables
//	gobuild/stdlib ───────────────▶ machine/sources       controls its clock, random numbers and map order
//	session, process ◀────────────▶ machine/protocol      the requests and responses
//	   ▲
//	fsmcheck, raftdrill ─▶ check, policy, faultpool
//	   ╰─▶ schedule, walk
//
// Packages fsmlog and fsmprogram have the types that the build, the generator, the file format and the search share.
//
// # Invariants
//
//   - The user's code runs only in the sandbox.
//   - Nothing is written to the user's module or toolchain: fsmbuild uses an overlay, and stdlib edits a mirror.
//   - The packages on the right may use Go 1.26.
package fsmjudge
