package repotest

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/apicompat"
)

// TestReleasedNamesStay: every exported name and every JSON field of a release is there, with the type that it had. The node's HTTP
// routes and the commands have such a test in their own packages. With -v it prints today's list.
func TestReleasedNamesStay(t *testing.T) {
	released, err := apicompat.Released(".", "pkg", "json")
	if err != nil {
		t.Fatal(err)
	}
	now, err := apicompat.Go(".", "./testdata")
	if err != nil {
		t.Fatal(err)
	}
	fsmtest, err := apicompat.Go("fsmtest")
	if err != nil {
		t.Fatal(err)
	}
	texts, err := apicompat.JSON("node", "chaos", "cmd", "fsm", "snapshot", "internal")
	if err != nil {
		t.Fatal(err)
	}
	now = slices.Concat(now, fsmtest, texts)
	if testing.Verbose() {
		for _, line := range now {
			t.Log(line)
		}
	}
	for _, line := range apicompat.Missing(released, now) {
		t.Errorf("released, and gone or changed: %s", line)
	}
}
