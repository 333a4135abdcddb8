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

// A walk applies a prefix and then generated entries, once, on one machine, and compares nothing. It tells the frontier
// which goals they reach: blocks of code, and successes of kinds of command. It only proposes logs, so it may take
// liberties that no check does: every finding comes from a check.

const (
	// walkLength is the usual number of commands that a walk adds to its prefix.
	walkLength = 48
	// recordedPercent is the share of recorded commands among the commands that a walk adds.
	recordedPercent = 10
	// repeatedPercent is the share of commands that repeat an earlier command which has run changed code, in the search
	// of an upgrade. A changed limit only shows after many commands on one key.
	repeatedPercent = 25
)

type entry = protocol.Entry

// TimedLog is a log, with the time at which its machine starts.
type TimedLog struct {
	Entries []entry
	Clock   time.Time
}

// walkPlan describes a walk.
type walkPlan struct {
	// TimedLog is the prefix, which the walk applies before it adds commands.
	TimedLog
	// from is the waypoint whose log is the prefix, or nil.
	from *waypoint
	// commands is the number of commands that the walk adds.
	commands int
	// extendsOnRepeats lets the walk add as many again, for as long as it sets hasRepeatRecord.
	extendsOnRepeats bool
	// keepsRejected leaves rejected entries in the proposed logs. They may have changed the state.
	keepsRejected bool
	// callsProperties has the invariants called after each entry, and the at-rest properties at the end.
	callsProperties bool
	// stopsAtPanic ends the walk at any failure, even at a harmless panic.
	stopsAtPanic bool
	// isFromCorpus is set if the prefix is a file of the corpus.
	isFromCorpus bool
}

// walk is the state of a walk in progress.
type walk struct {
	*Explorer
	walkPlan
	session *session.Session
	// ops has the operations that have succeeded, followed by the operations of the last call of do.
	ops []session.Op
	// failure is the failure of the last call of do, or nil.
	failure *session.Failure

	// applied has the entries whose Apply has returned.
	applied []entry
	// kept is the log that the walk offers to the frontier: applied, without most rejected entries.
	kept []entry
	// failed holds the entry whose failure has ended the walk, or is nil.
	failed []entry
	// paths has the path of each successful command, which is a hash of the goals that it has reached.
	paths []uint64
	// repeats counts the occurrences of each path in paths.
	repeats map[uint64]int
	// pending has the reached goals that still need checks, in the order in which kept reaches them.
	pending []goalHit
	// changedBlocks has the blocks that have run, among those that an upgrade changes.
	changedBlocks []int
	// positionsByBlock has, for each of changedBlocks, the positions in applied of the entries that have run it.
	positionsByBlock map[int][]int
	// lastPanic is the site of the last panic after which the walk has continued, or "".
	lastPanic string
	// hasRepeatRecord is set if the last call of addCommands has made a waypoint by repeating a path at least
	// manyRepeats times. Further commands may then fill a ring or a quota.
	hasRepeatRecord bool
	// hasEnded is set once the machine can take no further entry.
	hasEnded bool
}

// walk carries out a plan, gives the result to the frontier, and returns the finished walk.
func (x *Explorer) walk(p walkPlan, random *rand.Rand) *walk {
	x.renewIfDue()
	x.generator.Begin(random.Uint64())
	x.work += machineWork

	w := &walk{Explorer: x, walkPlan: p, repeats: map[uint64]int{},
		positionsByBlock: map[int][]int{}}
	w.open()
	w.applyPrefix()
	for goesOn := p.commands > 0; goesOn && !w.hasEnded; goesOn = p.extendsOnRepeats && w.hasRepeatRecord {
		w.hasRepeatRecord = false
		w.addCommands(random)
	}
	if p.callsProperties && x.HasAtRest && !w.hasEnded && !w.do(session.Properties{AtRest: true}) {
		w.noteFailure(nil)
	}

	w.close()
	x.Frontier.addWalk(w)
	return w
}

// do runs operations, and reports whether they have succeeded. A failure ends the walk, unless noteFailure resumes it.
func (w *walk) do(ops ...session.Op) bool {
	w.ops = append(w.ops[:w.session.Done], ops...)
	w.failure = w.session.Do(ops...)
	w.hasEnded = w.failure != nil
	return !w.hasEnded
}

// applyPrefix brings the machine and the generator to the end of the plan's prefix.
func (w *walk) applyPrefix() {
	if w.hasEnded {
		return
	}

	// A generator that has seen this prefix before need not see its replies again, so a fast replay is enough.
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

// replay applies the entries of the waypoint with few requests, and without coverage.
func (w *walk) replay() {
	ops := make(check.Ops, len(w.Entries))
	for at := range ops {
		ops[at] = session.Apply{Entries: w.Entries[at : at+1], At: at, IsSilent: true}
	}
	w.work += len(ops) / replaysPerWork

	w.session.Covers, w.session.MinPipeline = false, 1
	if !w.do(ops...) || w.session.Denied != "" {
		// The waypoint's log has depended on an entry that was left out of it.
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

// addCommands applies the planned number of commands. Between them lie the events of a cluster: changes of members, new
// leaders and gaps in the indexes.
func (w *walk) addCommands(random *rand.Rand) {
	longest, avoidsMembers := w.Mixer.WalkLimits()
	longest = max(longest, len(w.Entries)+1)

	// Recorded commands fill the entries first. The loop replaces most of them, and fills the empty ones.
	recorded := w.Mixer.Pieces(w.commands, random)
	commands := append(recorded, make([]fsmlog.Entry, w.commands-len(recorded))...)

	tried := uint64(0)
	for i, e := range fsmlog.Continued(w.applied, commands, w.Clock.UTC(), random) {
		if w.hasEnded || tried > 0 && len(w.applied) >= longest {
			break
		}
		if e.IsConfiguration() {
			// Continued begins with a change of members. Without this test, each visit of a waypoint would append one.
			if !avoidsMembers && (i > 0 || w.from == nil) {
				w.apply(e)
			}
			continue
		}

		// The entry gets a repeated or a generated command, or else keeps its recorded command.
		if w.changedBlocks != nil && !w.hasLostProcess && random.IntN(100) < repeatedPercent {
			earlier := w.applied[w.randomChangedEntry(random)]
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
	w.hasRepeatRecord = w.hasRepeatRecord && len(w.applied) < longest && !w.Job.IsOver()
}

// apply applies an entry, and tells the generator and the frontier what it has done.
func (w *walk) apply(e entry) {
	s, at := w.session, len(w.applied)

	// The session accumulates these, but only this entry's results matter.
	s.Denied = ""
	clear(s.Sites)
	clear(s.Replies)
	w.work++
	w.do(session.Apply{Entries: []entry{e}, At: at, CallsInvariants: w.callsProperties})

	reply, effect := s.Replies[at], fsmprogram.Succeeded
	switch f := w.failure; {
	case s.Denied != "" && w.Inputs.HasGenerated(check.Script{Entries: append(slices.Clip(w.applied), e)}):
		// The denial of a recorded command makes the search undecided. That of a made-up path or address must not.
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

// noteReturned handles an entry whose Apply has returned: it notes the entry's goals, decides whether the walk's log
// keeps the entry, and offers that log as a waypoint.
func (w *walk) noteReturned(e entry, reply session.Reply) {
	frontier, goals := w.Frontier, w.Frontier.goalsOf(e, reply)
	w.noteChanged(goals)
	before := len(w.pending)
	for _, goal := range frontier.noteReached(goals, w.isFromCorpus) {
		if !slices.ContainsFunc(w.pending, func(r goalHit) bool { return r.goal == goal }) {
			w.pending = append(w.pending, goalHit{goal: goal, at: len(w.kept)})
		}
	}

	// A rejected command only makes the log longer, unless it has reached a pending goal.
	isInPrefix := len(w.applied) <= len(w.Entries)
	if !reply.IsRejected || w.keepsRejected || isInPrefix || e.IsConfiguration() || len(w.pending) > before {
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

	log := TimedLog{Entries: slices.Clip(w.kept), Clock: w.Clock}
	frontier.addReads(log, w.session.Sites[session.InApply], w.program.KindsOf(e, reply.Kinds))
	if p := frontier.addWaypoint(log, w.paths, w.repeats[path], goals); p != nil {
		p.positions.Store(w.generator, w.generator.Position())
		w.hasRepeatRecord = w.hasRepeatRecord || w.repeats[path] >= manyRepeats
	}
}
