package fuzzer

import (
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
)

// checks says after which steps a walk checks the invariants. A check takes about as long as a call. Refusals are
// checked like successes, since they can leave changes behind.
type checks uint8

const (
	checkAlways  checks = iota
	checkNovel          // only after steps that reach new code: the steps are measured, or lead up to another
	checkNothing        // the steps were checked before, or are undone at once
)

func (w *walker) skipsChecks() bool {
	c := w.coverage
	w.checksFrom = len(c.comparisons)
	if w.checks == checkNovel {
		c.tracing = c.tracing && c.novelty == nothingNew // the invariants' comparisons are not wanted
		return c.novelty == nothingNew
	}
	return w.checks == checkNothing
}

// setChecks sets w.checks, and returns a function that restores it.
func (w *walker) setChecks(c checks) (restore func()) {
	was := w.checks
	w.checks = c
	return func() { w.checks = was }
}

// send applies the call d and the deliveries that follow, and reports whether it failed.
func (w *walker) send(d *draft) (failed bool, err error) {
	center := d.target.Center
	defer func() { w.coverage.tracing, w.coverage.method = false, 0 }()
	if w.Paused(center) {
		return true, runner.ErrCutShort
	}
	before := w.Stats.Centers[center].Succeeded
	w.Watch, w.coverage.path, w.coverage.method = runner.Watch{Center: center}, 0, 1<<(center%32)
	if err = w.step(d.Step); err == nil && !d.target.Query {
		err = w.settle(maxSettle)
	}
	return w.Stats.Centers[center].Succeeded == before, err
}

// askQuery runs a query, and returns the values in its reply. It leaves the sequence as it was, since a query changes
// nothing.
func (w *walker) askQuery(query *draft) ([]value.Fact, error) {
	if w.Paused(query.target.Center) {
		return nil, nil
	}
	before := w.Position
	failed, err := w.send(query)
	if err != nil {
		return nil, err
	}
	w.Position = before
	// A lookup that finds nothing has the wrong argument.
	reply := w.Stats.Messages.Facts(w.Watch.Result.Reply)
	failed = failed || len(reply) == 0
	query.record(w.generator.valuer, !failed)
	w.learnLinks(query, !failed)
	return reply, nil
}

// undoWork is the cost of going back one call (see budget), which restores far fewer pages than other restores.
const undoWork = 40_000

// undo goes back to the state w.pinned.
func (w *walker) undo() error {
	err := w.goTo(w.pinned.Trace, w.pinned)
	w.Work -= runner.RestoreWork - undoWork
	return err
}

// wait lets time pass.
func (w *walker) wait() error {
	g := w.generator
	if g.WithProbability(15) {
		return w.happen(g.wait())
	}
	return w.happen(g.relevantWait())
}

// maxSettle limits the deliveries after one call of a walk.
const maxSettle = 64

// settle makes up to n deliveries, with the profile's faults.
func (w *walker) settle(n int) error {
	for range n {
		s := w.generator.delivery()
		if s.Action == 0 {
			break
		}
		if err := w.step(s); err != nil {
			return err
		}
	}
	return nil
}

// happen applies s, which is not a successful call, and adds it to the history as an event. After a wait, it mostly
// runs the timers and heartbeats.
func (w *walker) happen(s sequence.Step) error {
	err := w.step(s)
	tasks := s.Action == sequence.Wait && (w.replaying || w.generator.WithProbability(80))
	for i := 0; tasks && i < len(w.Canisters); i++ {
		for _, task := range []sequence.Action{sequence.Timer, sequence.Heartbeat} {
			if name := w.Canisters[i].Name; err == nil && !w.Paused(w.TaskCenter(name)) {
				err = w.step(sequence.Step{Action: task, Canister: name})
			}
		}
	}
	if err == nil {
		err = w.settle(maxSettle)
	}
	w.noteEvent(s)
	return err
}

func (w *walker) noteEvent(s sequence.Step) {
	s.Label = 0
	w.history = &history{call: &draft{Step: s, target: w.event}, trace: w.Trace, older: w.history,
		situation: w.history.now(), length: w.history.len() + 1}
	if s.Action == sequence.Wait {
		w.history.situation = w.history.situation.afterWait()
	}
}

// rewind goes to the end of the history h, by applying its steps again.
func (w *walker) rewind(h *history) error {
	if err := w.goTo(nil, &w.First); err != nil {
		return err
	}
	for _, a := range w.Apps {
		w.Values = w.Values.WithMessage(a.First.Module.Arg)
	}
	if w.history = h; h == nil {
		return nil
	}
	defer w.setChecks(checkNothing)()
	return w.steps(h.trace.Steps())
}

// recentMove returns a random element of the history, or nil. It prefers recent ones.
func (w *walker) recentMove() *history {
	h := w.history
	if h != nil {
		for range w.generator.LogUniform(1, min(h.length, value.RecentMessages)) - 1 {
			h = h.older
		}
	}
	return h
}
