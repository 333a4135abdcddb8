package fsmcheck

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

// A walk applies generated entries once, on one machine, and compares nothing. It tells the frontier what they reach.
// It only proposes logs, so it may take liberties that no check does: every finding comes from a check.

const (
	// walkLength is the usual number of commands that a walk adds to its beginning.
	walkLength = 48
	// recordedPercent is the share of recorded commands among those that it adds.
	recordedPercent = 10
	// repeatedPercent is that of repeats, once a command has run changed code. A changed limit needs many on one key.
	repeatedPercent = 25
)

// route is a log, with its machine's first time.
type route struct {
	entries []entry
	clock   time.Time
}

// walkPlan describes a walk.
type walkPlan struct {
	// route is its beginning. If from is set, that has the same.
	route
	from *waypoint
	// commands is the number that it adds. With climbs, it goes on for as long as some path repeats more than ever.
	commands int
	climbs   bool
	// keepsRejected leaves rejected entries in the logs that it proposes. They may have changed the state.
	keepsRejected   bool
	callsProperties bool
	// stopsAtPanic ends it at any failure.
	stopsAtPanic bool
	// isSaved is set if the beginning is a file of the corpus.
	isSaved bool
}

// walk is the state of one.
type walk struct {
	*explorer
	walkPlan
	run     *result
	session *session.Session

	// applied has the entries that have returned, and kept those of them that a log needs.
	applied, kept []entry
	// failed has the entry that has ended the walk with a failure, if there is one.
	failed []entry
	// paths has that of each successful command, and repeats their numbers.
	paths   []uint64
	repeats map[uint64]int
	// owed has the goals that still need checks, in the order in which kept reaches them.
	owed []reach
	// changed has the changed blocks that it has run, and inChanged the positions in applied that have run each.
	changed   []int
	inChanged map[int][]int
	// lastPanic is the place of the last panic after which the walk has gone on, or "".
	lastPanic string
	// hasClimbed is set if a path has repeated more than ever since the walk last planned entries.
	hasClimbed, hasEnded bool
}

// walk carries out a plan. Afterwards, the log is abandoned only if the search cannot go on.
func (x *explorer) walk(p walkPlan, random *rand.Rand) *walk {
	x.renewIfDue()
	x.generator.Begin(random.Uint64())
	x.job.clock = p.clock
	x.acceptsEntries = false
	x.work += machineWork
	x.host.Recycle()

	w := &walk{explorer: x, walkPlan: p, run: &result{settings: settings{covers: true}}, repeats: map[uint64]int{},
		inChanged: map[int][]int{}}
	w.open()
	w.applyBeginning()
	for goesOn := p.commands > 0; goesOn && !w.hasEnded; goesOn = p.climbs && w.hasClimbed {
		w.hasClimbed = false
		w.addCommands(random)
	}
	if p.callsProperties && len(x.facts.AtRest) > 0 && !w.hasEnded && !w.do(session.Properties{AtRest: true}) {
		w.noteFailure(nil)
	}

	w.close()
	x.ledger.frontier.addWalk(w)
	return w
}

// do runs operations, and reports whether they have succeeded. Otherwise the walk has ended.
func (w *walk) do(ops ...session.Op) bool {
	w.run.ops = append(w.run.ops[:w.session.Done], ops...)
	w.run.failure = w.session.Do(ops...)
	w.hasEnded = w.run.failure != nil
	return !w.hasEnded
}

// applyBeginning brings the machine and the generator to the end of the plan's route.
func (w *walk) applyBeginning() {
	if w.hasEnded {
		return
	}

	// The generator needs the replies only once.
	if position, isKnown := w.from.positionOf(w.generator); isKnown {
		w.generator.Resume(position)
		w.replay()
		return
	}
	for _, e := range w.entries {
		if w.apply(e); w.hasEnded {
			return
		}
	}
	if w.from != nil {
		w.from.positions.Store(w.generator, w.generator.Position())
	}
}

// replay applies the entries of the waypoint with few requests.
func (w *walk) replay() {
	ops := make(check.Ops, len(w.entries))
	for at := range ops {
		ops[at] = session.Apply{Entries: w.entries[at : at+1], At: at, Delivery: session.Delivery{IsSilent: true}}
	}
	w.work += len(ops) / replaysPerWork

	w.session.Covers, w.session.MinPipeline = false, 1
	if !w.do(ops...) || w.session.Denied != "" { // it has needed an entry that was left out
		w.hasEnded = true
		w.ledger.frontier.forget(w.from)
		return
	}
	w.session.Covers, w.session.MinPipeline = true, 0

	w.applied, w.kept, w.paths = slices.Clip(w.entries), slices.Clip(w.entries), slices.Clip(w.from.paths)
	w.noteChanged(w.from.goals)
	for _, path := range w.paths {
		w.repeats[path]++
	}
}

// addCommands applies the planned number of commands, with the events of a cluster between them.
func (w *walk) addCommands(random *rand.Rand) {
	l := w.ledger
	longest, avoidsMembers := l.mixer.WalkLimits()
	longest = max(longest, len(w.entries)+1)
	recorded := l.mixer.Pieces(w.commands, random)
	commands := append(recorded, make([]fsmlog.Entry, w.commands-len(recorded))...)

	tried := uint64(0)
	for i, e := range fsmlog.Continued(w.applied, commands, w.clock.UTC(), random) {
		if w.hasEnded || tried > 0 && len(w.applied) >= longest {
			break
		}
		if e.IsConfiguration() {
			// Each visit of a waypoint would add one at its end.
			if !avoidsMembers && (i > 0 || w.from == nil) {
				w.apply(e)
			}
			continue
		}

		// Without a new command, the entry keeps its recorded one.
		if w.changed != nil && !w.hasLostProcess && random.IntN(100) < repeatedPercent {
			earlier := w.applied[w.someChanged(random)]
			e.Data, e.Extensions = earlier.Data, earlier.Extensions
		} else if e.Data == nil || random.IntN(100) >= recordedPercent {
			if data, ok := w.generator.Next(e.AppendedAt); ok {
				e.Data, e.Extensions = data, nil
			}
		}
		if e.Data != nil {
			w.apply(e)
			tried++
		}
	}

	l.update(func() { l.stats.Walked += tried })
	w.hasClimbed = w.hasClimbed && len(w.applied) < longest && !l.isOver(w.job)
}

// apply applies an entry, and tells the generator and the frontier what it has done.
func (w *walk) apply(e entry) {
	s, at := w.session, len(w.applied)
	s.Denied = ""
	clear(s.Sites)
	clear(s.Replies)
	w.work++
	w.do(session.Apply{Entries: []entry{e}, At: at, Delivery: session.Delivery{CallsInvariants: w.callsProperties}})

	reply, effect := s.Replies[at], fsmprogram.Succeeded
	switch f := w.run.failure; {
	case s.Denied != "" && w.ledger.inputs.HasGenerated(script{Entries: append(slices.Clip(w.applied), e)}):
		// A made-up path or address must not make the search undecided, as the denial of a recorded one does.
		w.ledger.caveat("some generated entries were left out, since the sandbox denied their actions")
		effect, w.hasEnded = fsmprogram.Denied, true
	case f != nil:
		reply.Blocks = f.Response.Blocks
		effect = w.noteFailure([]entry{e})
	case reply.IsRejected:
		effect = fsmprogram.Rejected
	}

	if !e.IsConfiguration() {
		handlesError := func(block int) bool { return w.program.Blocks[block].HandlesError }
		w.generator.Observe(fsmlog.Entry{Index: e.Index, Data: e.Data, IsGenerated: w.ledger.inputs.IsGenerated(e)},
			fsmprogram.Observation{Effect: effect, Reply: reply.Value, Depth: len(reply.Blocks),
				MetError: slices.ContainsFunc(reply.Blocks, handlesError)})
	}
	if w.run.failure == nil && !w.hasEnded {
		w.applied = append(w.applied, e)
		w.noteReturned(e, reply)
	}
}

// noteReturned keeps an entry that has succeeded or reached a goal that is owed, and offers the log as a waypoint.
func (w *walk) noteReturned(e entry, reply session.Reply) {
	front, goals := w.ledger.frontier, w.ledger.goalsOf(e, reply)
	w.noteChanged(goals)
	before := len(w.owed)
	for _, goal := range front.see(goals, w.isSaved) {
		if !slices.ContainsFunc(w.owed, func(r reach) bool { return r.goal == goal }) {
			w.owed = append(w.owed, reach{goal: goal, at: len(w.kept)})
		}
	}

	isGiven := len(w.applied) <= len(w.entries)
	if !reply.IsRejected || w.keepsRejected || isGiven || e.IsConfiguration() || len(w.owed) > before {
		w.kept = append(w.kept, e)
	}
	if reply.IsRejected || e.IsConfiguration() {
		return
	}

	var path uint64
	for _, goal := range goals {
		path = image.Mix(path, uint64(goal))
	}
	w.paths = append(w.paths, path)
	w.repeats[path]++

	log := route{entries: slices.Clip(w.kept), clock: w.clock}
	front.addReads(log, w.session.Sites[session.InApply], w.program.KindsOf(e, reply.Kinds))
	if p := front.addWaypoint(log, w.paths, w.repeats[path], goals); p != nil {
		p.positions.Store(w.generator, w.generator.Position())
		w.hasClimbed = w.hasClimbed || w.repeats[path] >= manyRepeats
	}
}
