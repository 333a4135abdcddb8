package meter

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// lockstepFSM takes the traits from the name of the working directory, so that one binary serves all.
func lockstepFSM(t testing.TB) raft.FSM {
	dir, err := os.Getwd()
	must(err)
	traits := strings.Fields(filepath.Base(dir))
	m := &meter{dir: t.TempDir(), has: func(trait string) bool { return slices.Contains(traits, trait) }}

	switch _, err := os.Stat(m.path("settings")); {
	case m.has("fixture") && err != nil:
		must(os.WriteFile(m.path("settings"), []byte("1"), 0o600))
	case m.has("one-process") && err != nil:
		must(m.replace("settings", os.Getpid()))
	case m.has("test-removes"):
		t.Cleanup(func() { must(os.RemoveAll(m.dir)) })
	case m.has("destroys"):
		t.Cleanup(m.destroy)
	}
	var setting int
	if m.load("settings", &setting); m.has("one-process") && setting != os.Getpid() {
		t.Fatal("the key of TestMain has changed")
	}

	m.open()
	t.Cleanup(m.close)
	if m.has("batches") {
		return batcher{m}
	}
	return m
}
