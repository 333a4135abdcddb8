// Command copytofsmtest copies packages of this module into the module fsmtest. That module cannot import them, because
// neither module can require the other at a commit that does not exist yet.
//
//	chaos/ground ──────► fsmtest/internal/ground
//	chaos/plan ────────► fsmtest/internal/plan
//	exact ─────────────► fsmtest/internal/exact
//	raftguard ─────────► fsmtest/internal/raftguard
//
// `go generate ./chaos/ground` runs it in the module's root. The copies need Go 1.25, for testing/synctest.
package main
