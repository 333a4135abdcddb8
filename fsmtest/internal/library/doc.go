// Package library is a copy of github.com/lockstep-raft/lockstep/internal/library.
package library
