package chaoscmd

import (
	"context"
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
)

// planting tracks the progress of --planted: how many built-in bugs there are, how many have been tried, and how many
// of those no check has caught.
type planting struct {
	out                *chaosOutput
	all, tried, missed int
}

// runPlanted implements --planted. It injects each built-in bug, and prints which check caught it and how fast. again
// is the command line.
func (o *chaosCommand) runPlanted(ctx context.Context, out *chaosOutput, again string) (err error) {
	p := planting{out: out}
	out.step("trying the first planted bug")
	p.all, err = o.runner.Planted(ctx, o.shape(), func(c plant.Caught) {
		p.printResult(c)
		result := junit.Case{Name: "planted " + c.Name, Status: verdict.Passed, Took: c.Took, Message: c.String(),
			Details: c.Doc, Again: again}
		if !c.OK {
			result.Status = verdict.Violation
		}
		o.junit.Add(result)
	})
	if err != nil {
		return err
	}
	return p.end()
}

// printResult prints the result for a planted bug.
func (p *planting) printResult(c plant.Caught) {
	if p.tried++; !c.OK {
		p.missed++
	}
	p.out.step(fmt.Sprintf("planted bugs: %d tried, %d missed", p.tried, p.missed))
	if !p.out.json {
		p.out.say(c.String())
		return
	}
	p.out.object("planted", map[string]any{"name": c.Name, "doc": c.Doc, "by": c.By, "others": c.Others, "ok": c.OK,
		"seeds":   c.Seeds,
		"took_ns": c.Took, "cpu_ns": c.CPU})
}

// end prints the totals. It returns an error with the exit code if a bug was missed or not tried.
func (p *planting) end() error {
	if p.out.json {
		p.out.object("planted-summary", map[string]any{"bugs": p.all, "tried": p.tried, "missed": p.missed})
	} else {
		p.out.say(fmt.Sprintf("%d planted bugs, %d not caught as they must be", p.tried, p.missed))
	}
	switch {
	case p.missed > 0:
		return &cli.ExitError{Code: cli.ExitBad}
	case p.tried < p.all:
		p.out.say(fmt.Sprintf("interrupted after %d of %d planted bugs", p.tried, p.all))
		return &cli.ExitError{Code: cli.ExitUndecided}
	}
	return nil
}
