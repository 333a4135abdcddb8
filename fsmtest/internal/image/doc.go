// Package image is a copy of github.com/lockstep-raft/lockstep/internal/fsmjudge/image.
package image
