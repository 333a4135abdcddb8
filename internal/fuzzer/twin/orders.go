package twin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	hooks "github.com/lockstep-raft/lockstep/internal/guest/twin"
)

// A saved sequence does not record the order of maps, and each build has another. So a failure that needs one order is
// looked for in several. These runs are not compared: a program for Lockstep's replicas may depend on map order.

// furtherOrders is the number of those runs. The first hooks.SmallMap begin all ranges over small maps at the same
// entry. In the others, each range begins at a place of its own.
const furtherOrders = 32

// judgedInOrders has the problems that count there. The hooks use fuel and memory. ProblemState compares two answers
// of a query, and would blame the upgrade for one that only follows map order.
var judgedInOrders = sequence.Set[sequence.Problem]{sequence.ProblemInvariant, sequence.ProblemAtRest,
	sequence.ProblemUpgrade, sequence.ProblemTrap, sequence.ProblemCalls}

// orderTrial replays sequences in further map orders.
type orderTrial struct {
	target   *runner.Target
	engine   *canister.Engine
	programs []*Program
}

// run replays s, which has held, until it fails. It returns that violation or nil, and the number of orders in which s
// has held. That is 0 if s reads no order.
func (o *orderTrial) run(ctx context.Context, s *sequence.Sequence) (_ *runner.Failure, held int, _ error) {
	if reads, err := o.readsOrder(ctx, s); !reads || err != nil {
		return nil, 0, err
	}

	for i := range furtherOrders {
		h := o.hooksFor(hooks.Settings{Source: hooks.MapOrder, Variant: uint8(i)}, func(hooks.Read) {})
		h.Judged = judgedInOrders
		v, err := o.target.ReplayWith(ctx, o.engine, s, h)
		if err != nil {
			return nil, i, fmt.Errorf("in another map order: %w", err)
		}
		if v != nil {
			v.AddNote(fmt.Sprintf("The failure depends on map order. It occurred in number %d of the %d further "+
				"orders that a replay tries.", i+1, furtherOrders))
			return v, i, nil
		}
	}
	return nil, furtherOrders, nil
}

// readsOrder reports whether a program or its libraries range over a map of several entries in a replay of s.
func (o *orderTrial) readsOrder(ctx context.Context, s *sequence.Sequence) (reads bool, err error) {
	h := o.hooksFor(hooks.Settings{Mode: hooks.Sizes | hooks.Trace}, func(r hooks.Read) {
		reads = reads || slices.ContainsFunc(o.programs, func(p *Program) bool { return p.place(r) != "" })
	})
	_, err = o.target.ReplayWith(ctx, o.engine, s, h)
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
			replay.Events = v.Events
			result.Violations = append(result.Violations, v)
			t.Decide(result)
		}
	}
	result.Seconds += time.Since(began).Seconds()
	return nil
}
