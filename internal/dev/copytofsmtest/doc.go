// Command copytofsmtest copies packages of this module into the module fsmtest. That module cannot import them, because
// neither module can require the other at a commit that does not exist yet, and go install refuses replace lines. As a
// part of this module, fsmtest would force our version of Go and our dependencies on its users.
//
//	chaos/ground ──────► fsmtest/internal/ground
//	chaos/plan ────────► fsmtest/internal/plan
//	exact ─────────────► fsmtest/internal/exact
//	raftguard ─────────► fsmtest/internal/raftguard
//
// `go generate ./chaos/ground` runs it in the module's root. The copies need Go 1.25, for testing/synctest.
package main
