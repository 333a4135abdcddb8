//go:build !cgo

package main

// The WebAssembly engine is a C library, so a build without cgo must fail.
import _ "github.com/lockstep-raft/lockstep/internal/needs_a_C_compiler_and_CGO_ENABLED_1"
