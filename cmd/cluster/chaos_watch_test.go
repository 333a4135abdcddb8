package main

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

// The client passes with each defect too, so only the check can find them.
func TestChaosJudgesWatches(t *testing.T) {
	longtest.Require(t, "starts clusters of processes, and builds the command again for each defect")
	const hub = "node/watch/"
	client := buildEdited(t, "./testdata/watchclient")

	for _, tc := range []struct {
		name string
		edit overlay.Edit
		want string
	}{
		{name: "correct", want: `(?s)"AGREED: the command exited.*"checker": ?"watches",\s*"state": ?"held"`},
		{name: "goes back", want: `"VIOLATION: watches .* went back`,
			edit: overlay.Edit{File: hub + "waiter.go", From: "return step{isDone: true, answer: w.entry.answer}",
				To: "a := w.entry.answer\na.Index = w.index - 1\nreturn step{isDone: true, answer: a}"}},
		{name: "misses a change", want: `"VIOLATION: watches .* missed a lasting change`,
			edit: overlay.Edit{File: hub + "entry.go", From: "announce(&e.changed)", To: ""}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			// A new leader would end a poll before the change that it has missed can last.
			cluster, plan := "cluster", writeKillsPlan(t, "leader")
			if tc.edit.File != "" {
				cluster, plan = buildEdited(t, ".", tc.edit), writeKillsPlan(t, "follower")
			}
			for _, flag := range []string{"--direct=false", "--direct"} {
				out, _ := exec.CommandContext(t.Context(), cluster, "chaos", flag, "--plan", plan, "--out", t.TempDir(),
					"--json", "--module", "leases=../../examples/leases/fixed", "--", client).CombinedOutput()
				if !regexp.MustCompile(tc.want).Match(out) {
					t.Errorf("%s: want %s, got:\n%s", flag, tc.want, out)
				}
			}
		})
	}
}

func TestChaosWarnsOfTheOrderOfAMap(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	const script = `: > "$0"; cluster query --watch tags Unsorted > "$0" &
		until [ "$(wc -l < "$0")" -gt 5 ]; do cluster call --plain tags Visit; done; kill $!`
	answers := filepath.Join(t.TempDir(), "answers")

	out, _ := exec.CommandContext(t.Context(), "cluster", "chaos", "--plan", writeKillsPlan(t, "follower"),
		"--out", t.TempDir(), "--module", "../../clustertest/testdata/tags", "--", "sh", "-c", script,
		answers).CombinedOutput()
	if !regexp.MustCompile(`(?s)WARNING: a watch of tags.Unsorted got .* only in its order`).Match(out) {
		t.Errorf("got no warning:\n%s", out)
	}
}
