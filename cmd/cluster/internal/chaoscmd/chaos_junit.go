package chaoscmd

import (
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
)

// junitCase describes a run. One that only tested too little is skipped, since other runs can make up for it.
func (r *chaosRun) junitCase(j *testcmd.JUnitFlag, name string) junit.Case {
	c := junit.Case{Name: name, Status: r.Verdict.Judgement, Took: r.Took,
		Message: j.Render(r.sentence()), Again: r.Rerun}
	switch {
	case r.Differs != "" && r.Verdict.Judgement == verdict.Agreed:
		c.Status, c.Message = verdict.Undecided, "two runs of it differ: "+r.Differs
	case r.Verdict.Untested && r.Verdict.Judgement == verdict.Undecided:
		c.Status = verdict.Skipped
	}
	if page := r.page(); page != "" {
		c.Details = "report: " + page
	}
	c.Details = r.story.Text() + c.Details
	return c
}
