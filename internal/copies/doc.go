// Command copies gives the module fsmtest its own copies of packages of this module. A nested module cannot import them: neither module can ask for
// the other at a commit that does not exist yet.
//
//	chaos/ground ──► fsmtest/internal/ground
//	chaos/plan ────► fsmtest/internal/plan
//	exact ─────────► fsmtest/internal/exact
//	raftguard ─────► fsmtest/internal/raftguard
//
// It is run from the module's root by go generate ./chaos/ground. The copies need Go 1.25, for virtual time.
package main
