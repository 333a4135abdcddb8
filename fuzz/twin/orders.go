package twin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// A saved sequence does not record the order of maps, and each build has another order. So a replay looks for a saved
// failure in several orders. The runs are not compared with each other, since a program for Lockstep's replicas may
// depend on map order.

// furtherOrders is the number of map orders that a replay tries besides the build's own. In each of the first
// hooks.SmallMap, all ranges over small maps begin at the same entry. In the others, each range begins at a place of
// its own.
const furtherOrders = 32

// judgedInOrders lists the problems that count in a further order. Fuel and memory do not, since the hooks use both.
// Nor does ProblemState: it compares two answers of a query, and would blame the upgrade for an answer that only
// follows map order.
var judgedInOrders = sequence.Set[sequence.Problem]{sequence.ProblemInvariant, sequence.ProblemAtRest,
	sequence.ProblemUpgrade, sequence.ProblemTrap, sequence.ProblemJSONResult, sequence.ProblemCalls}

// orderTrial replays sequences in further map orders.
type orderTrial struct {
	target   *runner.Target
	engine   *canister.Engine
	programs []*Program
}

// run replays s, which has held in the build's own order, in further orders until it fails. It returns that violation
// or nil. It tries no order if s ranges over no map of several entries.
func (o *orderTrial) run(ctx context.Context, s *sequence.Sequence) (_ *runner.Failure, orders runner.Orders, _ error) {
	if reads, err := o.readsOrder(ctx, s); !reads || err != nil {
		return nil, orders, err
	}

	orders.Unjudged = o.unjudged(s)
	for i := range furtherOrders {
		v, held, err := o.runIn(ctx, s, hooks.Settings{Source: hooks.MapOrder, Variant: uint8(i)})
		if err != nil {
			return nil, orders, fmt.Errorf("in another map order: %w", err)
		}

		orders.Tried++
		if held {
			orders.Held++
		}
		if v != nil {
			v.File = s.Name
			v.AddNote(fmt.Sprintf("The failure depends on map order. It occurred in number %d of the %d further "+
				"orders that a replay tries.", i+1, furtherOrders))
			return v, orders, nil
		}
	}
	return nil, orders, nil
}

// judgesSnapshots reports whether the snapshots of s are checked in each order. That takes cubic time, so it is done
// only for a saved failure of the snapshot check, which shrinking has made short.
func judgesSnapshots(s *sequence.Sequence) bool { return s.FailOn.Has(sequence.ProblemSnapshots) }

// unjudged returns the problems that would fail a plain replay of s, but that the further orders do not look for.
func (o *orderTrial) unjudged(s *sequence.Sequence) (problems sequence.Set[sequence.Problem]) {
	for _, problem := range sequence.Warnings {
		fails := func(p *Program) bool { return s.FailOn.Has(problem) || o.target.Requires(p.Name, problem) }
		isJudged := judgedInOrders.Has(problem) || problem == sequence.ProblemSnapshots && judgesSnapshots(s)
		if !isJudged && slices.ContainsFunc(o.programs, fails) {
			problems = append(problems, problem)
		}
	}
	return problems
}

// runIn replays s in one order. Its results are those of Target.ReplayWith.
func (o *orderTrial) runIn(ctx context.Context, s *sequence.Sequence, order hooks.Settings) (v *runner.Failure,
	held bool, err error) {
	h := o.hooksFor(order, func(hooks.Read) {})
	h.Judged = judgedInOrders
	v, held, err = o.target.ReplayWith(ctx, o.engine, s, h)

	for _, p := range o.programs {
		if held && p.Pair && judgesSnapshots(s) {
			v, held, err = o.checkSnapshots(ctx, p, s, order)
		}
	}
	return v, held, err
}

// checkSnapshots is like runIn, for the snapshots of one program.
func (o *orderTrial) checkSnapshots(ctx context.Context, p *Program, s *sequence.Sequence,
	order hooks.Settings) (_ *runner.Failure, held bool, _ error) {
	if !p.CanRestore() {
		return nil, false, nil
	}
	c, err := p.newCheckerIn(o.engine, order)
	if err != nil {
		return nil, false, err
	}
	c.Ended = func() bool { return ctx.Err() != nil }

	v, err := c.replay(s.Steps, sequence.ProblemSnapshots)
	if v != nil {
		c.resolveFieldDiffs([]*runner.Failure{v}) // it completes the findings
	} else if err == nil {
		var rows []*runner.Failure
		rows, err = c.replayFieldDiffs(nil)
		v = cmp.Or(rows...)
	}

	if err := errors.Join(err, ctx.Err(), c.Close()); v != nil || err != nil {
		return v, false, err
	}
	return nil, c.Counts.tooSlow == 0 && c.Counts.unreadable == "", nil
}

// readsOrder reports whether a program or its libraries range over a map of several entries in a replay of s.
func (o *orderTrial) readsOrder(ctx context.Context, s *sequence.Sequence) (reads bool, err error) {
	h := o.hooksFor(hooks.Settings{Mode: hooks.Sizes | hooks.Trace}, func(r hooks.Read) {
		reads = reads || slices.ContainsFunc(o.programs, func(p *Program) bool { return p.place(r) != "" })
	})
	_, _, err = o.target.ReplayWith(ctx, o.engine, s, h)
	return reads, err
}

// hooksFor returns hooks that give all programs the settings, pass their reads to onRead, and judge nothing.
func (o *orderTrial) hooksFor(s hooks.Settings, onRead func(hooks.Read)) runner.Hooks {
	h := runner.Hooks{Variable: Variable(s), TakeLine: func(line string) bool {
		r, ok := hooks.ParseRead(line)
		if ok {
			onRead(r)
		}
		return ok
	}}
	for _, p := range o.programs {
		h.Canisters = append(h.Canisters, p.Name)
	}
	return h
}

// TryOrders replays the sequences that have held in result, which is from Replay, in further map orders. It adds their
// violations to result. It skips the files that were generated or recorded for a corpus, which are no saved failures.
func TryOrders(ctx context.Context, t *runner.Target, sequences []*sequence.Sequence, result *runner.Result) error {
	programs, err := Programs(t, nil)
	if len(programs) == 0 {
		return err
	}
	engine, err := t.NewEngine(false)
	if err != nil {
		return err
	}
	defer engine.Close()

	began := time.Now()
	trial := orderTrial{target: t, engine: engine, programs: programs}
	for i, s := range sequences {
		replay := &result.Replays[i]
		if replay.Failed || s.Generated || s.Recorded {
			continue
		}

		var v *runner.Failure
		if v, replay.Orders, err = trial.run(ctx, s); err != nil {
			return fmt.Errorf("replay %s: %w", s.Name, err)
		}
		if v != nil {
			replay.Failed = true
			if !v.Problem.NeedsTwins() {
				replay.Events = v.Events
			}
			result.Violations = append(result.Violations, v)
			t.Decide(result)
		}
	}
	result.Seconds += time.Since(began).Seconds()
	return nil
}
