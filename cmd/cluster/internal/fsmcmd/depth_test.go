package fsmcmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

func TestOnlyASearchSaysWhatItNeverReached(t *testing.T) {
	// Each line is a block of the named function, which was reached if the name is a capital.
	file := gobuild.File{Name: "m/kv.go", Path: "kv.go"}
	result := &fsmcheck.Result{Stats: fsmcheck.Stats{Entries: 1, Walked: 7}}
	for i, name := range strings.Fields("A a A a a b b b c d e") {
		file.Text = append(file.Text, name+"\n"...)
		file.Blocks = append(file.Blocks,
			gobuild.Block{ID: i, Start: 2 * i, End: 2*i + 1, Statements: 1, Function: strings.ToLower(name)})
		result.Reached = append(result.Reached, name == "A")
	}
	o := Outcome{usesLockstepFSM: true}
	o.addBuild(&fsmbuild.Built{Sources: []gobuild.File{file}, NoGenerator: "no decoder"})
	o.add(result)

	r := o.Report()
	got := strings.Join(runner.CoverageLines(r.Canisters[0].Statements, r.Canisters[0].Unreached), "\n")
	if r.Walked != 7 || r.NotGenerated != "no decoder" || got != `18.2% of statements below Apply reached (2 of 11). `+
		`Never reached:
kv.go:6-8 in b (3 statements)
kv.go:4-5 in a (2 statements)
kv.go:2 in a (1 statement)
kv.go:9 in c (1 statement)
kv.go:10 in d (1 statement)
and 1 more place in the report` {
		t.Errorf("got %d, %q and:\n%s", r.Walked, r.NotGenerated, got)
	}

	o.addReplay(nil, result, false)
	if r := o.Report(); r.NotGenerated != "" || r.CoverProfile() != nil {
		t.Errorf("a replay has %q and:\n%s", r.NotGenerated, r.CoverProfile())
	}
}
