package fuzz

import (
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// player applies the moves of a walk (see walk.go) to the worker's machine, and undoes them. It chooses no calls. A
// move is a successful call with the deliveries that follow it, or an event: a wait, an upgrade, or a refused call that
// is kept.
type player struct {
	*worker
	// history holds the moves of the current sequence.
	history *history
	// eventMethod is the placeholder that events have in the history in place of a method.
	eventMethod *runner.Method
	// replaying is set while earlier calls are made again. They do not count as successes of their methods.
	replaying bool
	checks    checkMode
	// invariantsFrom is the index in coverage.comparisons at which the latest check of the invariants begins.
	invariantsFrom int
}

func newPlayer(w *worker) *player {
	p := &player{worker: w, eventMethod: &runner.Method{Center: w.Centers}}
	w.SkipsChecks = p.skipsChecks
	return p
}

// returnTo restores a saved state, with the history that led to it.
func (p *player) returnTo(saved *runner.State, h *history) error {
	p.history = h
	return p.goTo(saved.Trace, saved)
}

// checkMode says after which steps a walk checks the invariants. A check takes about as long as a call. Refused calls
// are checked like successful ones, since they can leave changes behind.
type checkMode uint8

const (
	checkAlways  checkMode = iota
	checkNovel             // only after steps that reach new code; for steps that measure, or lead up to another
	checkNothing           // for steps that were checked before, or are undone at once
)

// skipsChecks implements Runner.SkipsChecks, which is asked between a step and the check of its invariants.
func (p *player) skipsChecks() bool {
	c := p.coverage
	p.invariantsFrom = len(c.comparisons)
	if p.checks == checkNovel {
		c.tracing = c.tracing && c.novelty == nothingNew // the invariants' comparisons are not wanted
		return c.novelty == nothingNew
	}
	return p.checks == checkNothing
}

// setChecks sets p.checks, and returns a function that restores it.
func (p *player) setChecks(c checkMode) (restore func()) {
	was := p.checks
	p.checks = c
	return func() { p.checks = was }
}

// send applies the call d and the deliveries that follow, and reports whether it failed.
func (p *player) send(d *callDraft) (failed bool, err error) {
	center := d.target.Center
	defer func() { p.coverage.tracing, p.coverage.methodBit = false, 0 }()
	if p.Paused(center) {
		return true, runner.ErrCutShort
	}

	before := p.Stats.Centers[center].Succeeded
	p.Watch = runner.Watch{Center: center}
	p.coverage.path = 0
	p.coverage.methodBit = 1 << (center % 32)

	if err = p.step(d.Step); err == nil && !d.target.Query {
		err = p.deliver(maxDeliveries)
	}
	return p.Stats.Centers[center].Succeeded == before, err
}

// askQuery runs a query, and returns the values in its reply. It leaves the sequence as it was, since a query changes
// nothing.
func (p *player) askQuery(query *callDraft) ([]value.Fact, error) {
	if p.Paused(query.target.Center) {
		return nil, nil
	}

	before := p.Position
	failed, err := p.send(query)
	if err != nil {
		return nil, err
	}
	p.Position = before

	// A lookup that finds nothing has the wrong argument.
	reply := p.ReplyFacts(p.Watch.Result.Reply)
	failed = failed || len(reply) == 0
	query.record(p.generator.valueGenerator, !failed)
	query.learnLinks(p.history, !failed)
	return reply, nil
}

// undoWork is the work (see package runner) of undoing one call, which restores far fewer pages than other restores do.
const undoWork = 40_000

// undo goes back to the state p.pinned.
func (p *player) undo() error {
	err := p.goTo(p.pinned.Trace, p.pinned)
	p.Work -= runner.RestoreWork - undoWork
	return err
}

// wait lets time pass.
func (p *player) wait() error {
	g := p.generator
	if g.WithProbability(15) {
		return p.applyEvent(g.wait())
	}
	return p.applyEvent(g.relevantWait())
}

// maxDeliveries limits the deliveries after one call of a walk.
const maxDeliveries = 64

// deliver advances the outstanding calls between canisters by up to n steps, with the profile's faults.
func (p *player) deliver(n int) error {
	for range n {
		s := p.generator.delivery()
		if s.Action == 0 {
			break
		}
		if err := p.step(s); err != nil {
			return err
		}
	}
	return nil
}

// applyEvent applies s, which is not a successful call, and adds it to the history as an event. After a wait, it mostly
// runs the timers and heartbeats.
func (p *player) applyEvent(s sequence.Step) error {
	err := p.step(s)
	tasks := s.Action == sequence.Wait && (p.replaying || p.generator.WithProbability(80))
	for i := 0; tasks && i < len(p.Canisters); i++ {
		for _, task := range []sequence.Action{sequence.Timer, sequence.Heartbeat} {
			if name := p.Canisters[i].Name; err == nil && !p.Paused(p.TaskCenter(name)) {
				err = p.step(sequence.Step{Action: task, Canister: name})
			}
		}
	}
	if err == nil {
		err = p.deliver(maxDeliveries)
	}
	p.noteEvent(s)
	return err
}

// noteEvent adds the event s to the history. It drops the label, since the event may be played again in other
// sequences.
func (p *player) noteEvent(s sequence.Step) {
	s.Label = 0
	p.history = &history{call: &callDraft{Step: s, target: p.eventMethod}, trace: p.Trace, older: p.history,
		state: p.history.endState(), length: p.history.len() + 1}
	if s.Action == sequence.Wait {
		p.history.state = p.history.state.afterWait()
	}
}

// replayTo goes to the end of the history h, by applying its steps again from the base state. h may be nil.
func (p *player) replayTo(h *history) error {
	if err := p.goTo(nil, p.base); err != nil {
		return err
	}
	for _, a := range p.Apps {
		p.Values = p.Values.WithMessage(value.InCandid(a.First.Module.Arg))
	}
	if p.history = h; h == nil {
		return nil
	}
	defer p.setChecks(checkNothing)()
	return p.steps(h.trace.Since(p.base.Trace.Len()))
}

// recentMove returns a random element of the history, or nil. It prefers recent ones.
func (p *player) recentMove() *history {
	h := p.history
	if h != nil {
		for range p.generator.LogUniform(1, min(h.length, value.RecentMessages)) - 1 {
			h = h.older
		}
	}
	return h
}
