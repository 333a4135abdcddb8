package walk

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// A walk applies generated entries once, on one machine, and compares nothing. It tells the frontier what they reach.
// It only proposes logs, so it may take liberties that no check does: every finding comes from a check.

const (
	// walkLength is the usual number of commands that a walk adds to its beginning.
	walkLength = 48
	// recordedPercent is the share of recorded commands among those that a walk adds.
	recordedPercent = 10
	// repeatedPercent is the share of repeats, once a command has run changed code. A changed limit needs many on one key.
	repeatedPercent = 25
)

type entry = protocol.Entry

// Route is a log, with its machine's first time.
type Route struct {
	Entries []entry
	Clock   time.Time
}

// walkPlan describes a walk.
type walkPlan struct {
	// Route is the walk's beginning. from is the waypoint with that route, or nil.
	Route
	from *waypoint
	// commands is the number that the walk adds. With climbs, it goes on while some path repeats more than ever.
	commands int
	climbs   bool
	// keepsRejected leaves rejected entries in the proposed logs. They may have changed the state.
	keepsRejected   bool
	callsProperties bool
	// stopsAtPanic ends the walk at any failure.
	stopsAtPanic bool
	// isSaved is set if the beginning is a file of the corpus.
	isSaved bool
}

// walk is the state of a walk in progress.
type walk struct {
	*Explorer
	walkPlan
	session *session.Session
	// ops has the operations so far, and failure has ended the last of them, or is nil.
	ops     []session.Op
	failure *session.Failure

	// applied has the entries that have returned, and kept the applied entries that a log needs.
	applied, kept []entry
	// failed has the entry that has ended the walk with a failure, if there is one.
	failed []entry
	// paths has the path of each successful command, and repeats counts the commands of each path.
	paths   []uint64
	repeats map[uint64]int
	// owed has the goals that still need checks, in the order in which kept reaches them.
	owed []reach
	// changed has the changed blocks that have run, and inChanged the positions in applied that have run each.
	changed   []int
	inChanged map[int][]int
	// lastPanic is the place of the last panic after which the walk has gone on, or "".
	lastPanic string
	// hasClimbed is set if a path has repeated more than ever since the walk last planned entries.
	hasClimbed, hasEnded bool
}

// walk carries out a plan.
func (x *Explorer) walk(p walkPlan, random *rand.Rand) *walk {
	x.renewIfDue()
	x.generator.Begin(random.Uint64())
	x.work += machineWork

	w := &walk{Explorer: x, walkPlan: p, repeats: map[uint64]int{},
		inChanged: map[int][]int{}}
	w.open()
	w.applyBeginning()
	for goesOn := p.commands > 0; goesOn && !w.hasEnded; goesOn = p.climbs && w.hasClimbed {
		w.hasClimbed = false
		w.addCommands(random)
	}
	if p.callsProperties && x.HasAtRest && !w.hasEnded && !w.do(session.Properties{AtRest: true}) {
		w.noteFailure(nil)
	}

	w.close()
	x.Frontier.addWalk(w)
	return w
}

// do runs operations, and reports whether they have succeeded. Otherwise the walk has ended.
func (w *walk) do(ops ...session.Op) bool {
	w.ops = append(w.ops[:w.session.Done], ops...)
	w.failure = w.session.Do(ops...)
	w.hasEnded = w.failure != nil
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
	for _, e := range w.Entries {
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
	ops := make(check.Ops, len(w.Entries))
	for at := range ops {
		ops[at] = session.Apply{Entries: w.Entries[at : at+1], At: at, IsSilent: true}
	}
	w.work += len(ops) / replaysPerWork

	w.session.Covers, w.session.MinPipeline = false, 1
	if !w.do(ops...) || w.session.Denied != "" { // it has needed an entry that was left out
		w.hasEnded = true
		w.Frontier.forget(w.from)
		return
	}
	w.session.Covers, w.session.MinPipeline = true, 0

	w.applied, w.kept, w.paths = slices.Clip(w.Entries), slices.Clip(w.Entries), slices.Clip(w.from.paths)
	w.noteChanged(w.from.goals)
	for _, path := range w.paths {
		w.repeats[path]++
	}
}

// addCommands applies the planned number of commands, with the events of a cluster between them.
func (w *walk) addCommands(random *rand.Rand) {
	longest, avoidsMembers := w.Mixer.WalkLimits()
	longest = max(longest, len(w.Entries)+1)
	recorded := w.Mixer.Pieces(w.commands, random)
	commands := append(recorded, make([]fsmlog.Entry, w.commands-len(recorded))...)

	tried := uint64(0)
	for i, e := range fsmlog.Continued(w.applied, commands, w.Clock.UTC(), random) {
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

	w.Frontier.update(func() { w.Frontier.walked += tried })
	w.hasClimbed = w.hasClimbed && len(w.applied) < longest && !w.Job.IsOver()
}

// apply applies an entry, and tells the generator and the frontier what it has done.
func (w *walk) apply(e entry) {
	s, at := w.session, len(w.applied)
	s.Denied = ""
	clear(s.Sites)
	clear(s.Replies)
	w.work++
	w.do(session.Apply{Entries: []entry{e}, At: at, CallsInvariants: w.callsProperties})

	reply, effect := s.Replies[at], fsmprogram.Succeeded
	switch f := w.failure; {
	case s.Denied != "" && w.Inputs.HasGenerated(check.Script{Entries: append(slices.Clip(w.applied), e)}):
		// A made-up path or address must not make the search undecided, as the denial of a recorded one does.
		w.Job.Caveat("some generated entries were left out, since the sandbox denied their actions")
		effect, w.hasEnded = fsmprogram.Denied, true
	case f != nil:
		reply.Blocks = f.Response.Blocks
		effect = w.noteFailure([]entry{e})
	case reply.IsRejected:
		effect = fsmprogram.Rejected
	}

	if !e.IsConfiguration() {
		handlesError := func(block int) bool { return w.program.Blocks[block].HandlesError }
		w.generator.Observe(fsmlog.Entry{Index: e.Index, Data: e.Data, IsGenerated: w.Inputs.IsGenerated(e)},
			fsmprogram.Observation{Effect: effect, Reply: reply.Value, Depth: len(reply.Blocks),
				MetError: slices.ContainsFunc(reply.Blocks, handlesError)})
	}
	if w.failure == nil && !w.hasEnded {
		w.applied = append(w.applied, e)
		w.noteReturned(e, reply)
	}
}

// noteReturned keeps an entry that has succeeded or reached a goal that is owed, and offers the log as a waypoint.
func (w *walk) noteReturned(e entry, reply session.Reply) {
	front, goals := w.Frontier, w.Frontier.goalsOf(e, reply)
	w.noteChanged(goals)
	before := len(w.owed)
	for _, goal := range front.see(goals, w.isSaved) {
		if !slices.ContainsFunc(w.owed, func(r reach) bool { return r.goal == goal }) {
			w.owed = append(w.owed, reach{goal: goal, at: len(w.kept)})
		}
	}

	isGiven := len(w.applied) <= len(w.Entries)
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

	log := Route{Entries: slices.Clip(w.kept), Clock: w.Clock}
	front.addReads(log, w.session.Sites[session.InApply], w.program.KindsOf(e, reply.Kinds))
	if p := front.addWaypoint(log, w.paths, w.repeats[path], goals); p != nil {
		p.positions.Store(w.generator, w.generator.Position())
		w.hasClimbed = w.hasClimbed || w.repeats[path] >= manyRepeats
	}
}
