// Package internal embeds the source of the packages that Lockstep copies into the user's builds.
//
// The directive go:embed reaches only downwards. In package guest it would link that package's runtime hooks into
// every program that builds a module.
package internal

import "embed"

// Machine has the packages with which a test binary serves a native raft.FSM and reads its state, with their tests.
//
//go:embed fsmjudge/machine fsmjudge/image/*.go
var Machine embed.FS
