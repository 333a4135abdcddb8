package main

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestFSMGuide runs the recipes of docs/raft-fsm.md that have no sample of output: the caches, and the job for CI.
func TestFSMGuide(t *testing.T) {
	longtest.Require(t, "builds Go packages")
	if !sandboxAvailable(t) {
		t.Skip("the host has no sandbox")
	}
	t.Parallel()

	guide := parsePage(readText(t, "../../docs/raft-fsm.md"))
	r := newReader(t)
	r.extract("testdata/fsmguide.txtar")
	r.env = append(r.env, "CACHES="+blockWith(t, guide, "type withCaches"))
	expect := func(commands, sample string) {
		t.Helper()
		const functions = `cluster() { command cluster "$@" --seed 1 --jobs 1 --steps 150; }
			release() {
				git add go.* store/store.go
				git -c user.name=test -c user.email=test@example.com commit -q -m "$1"
				git tag "$1"
			}
		`
		r.follow(pageStep{code: functions + commands, sample: sample})
	}

	// The module is that of an installed example, which must be complete for a search too.
	expect(`"$CLONE"/packaging/manual.sh manual && cp manual/*/kv/go.* . && git init -q`, "")

	const (
		searchEager = `echo "$CACHES" | cat header.txt - >store/store_test.go && cluster fuzz --module ./store`
		searchLazy  = `cat header.txt lazy.txt >store/store_test.go && cluster fuzz --module ./store`
	)
	expect(searchEager,
		"VIOLATION: Restore of a snapshot into a new instance differs from the original, in routes.table …\n")
	expect(searchLazy, "VIOLATION: …InvariantFresh …\n")

	expect(`sed -i 's|// the bug.*|; defer s.onChange(s.hosts)|' store/store.go`, "")
	expect(searchLazy, "HELD: …\n")
	expect(searchEager, "HELD: …\n")

	// The commit under test has a tag too. An upgrade from that one would pass.
	expect(`release v1 && sed -i 's|= route.Host|& + ":80"|' store/store.go && release v2`, "")
	expect(searchOfJob(t, blockWith(t, guide, "runs-on")), "VIOLATION: …\nagain … --upgrade-from git:v1 …\n")
}

// blockWith returns the code of the first step that contains text.
func blockWith(t *testing.T, steps []pageStep, text string) string {
	for _, step := range steps {
		if strings.Contains(step.code, text) {
			return step.code
		}
	}
	t.Fatalf("the page has no block with %q", text)
	return ""
}

// searchOfJob returns the shell step that runs cluster fuzz in a job for GitHub Actions.
func searchOfJob(t *testing.T, job string) string {
	var jobs struct {
		FSM struct{ Steps []struct{ Run string } }
	}
	if err := yaml.Unmarshal([]byte(job), &jobs); err != nil {
		t.Fatal(err)
	}

	for _, step := range jobs.FSM.Steps {
		if strings.Contains(step.Run, "cluster fuzz") {
			return step.Run
		}
	}
	t.Fatal("the job does not run cluster fuzz")
	return ""
}
