package tally

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// lockstepFSM takes the traits from the name of the working directory, so that one binary serves both versions.
func lockstepFSM(t testing.TB) raft.FSM {
	traits := strings.Fields(filepath.Base(must(os.Getwd())))
	m := &tally{dir: t.TempDir(), has: func(trait string) bool { return slices.Contains(traits, trait) }}
	if m.has("test-removes") {
		t.Cleanup(func() { must(0, os.RemoveAll(m.dir)) })
	}
	m.open()
	t.Cleanup(m.close)
	return m
}
