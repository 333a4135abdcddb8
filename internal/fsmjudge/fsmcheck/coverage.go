package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// coverage is what the judged entries have reached.
type coverage struct {
	// reached is Result.Reached.
	reached []bool
	// otherBranches has those of Program.OtherBranches that have succeeded.
	otherBranches []int
	// hasGeneratedEntry is set once one of them was generated.
	hasGeneratedEntry bool
	// firstCommand has the data of the first. isVaried is set once another has other data, or has changed the state.
	firstCommand *string
	isVaried     bool
}

// dropped is an entry that was taken out of a log because it panics. Its blocks have met no check.
type dropped struct {
	entry
	kinds []int
}

// countEntry enters an entry of a judged log. The caller holds the lock.
func (l *ledger) countEntry(e entry, reply session.Reply) {
	for _, block := range reply.Blocks {
		l.reached[block] = true
	}
	if e.IsConfiguration() {
		return
	}

	if l.firstCommand == nil {
		l.firstCommand = new(string(e.Data))
	}
	l.isVaried = l.isVaried || *l.firstCommand != string(e.Data)
	l.hasGeneratedEntry = l.hasGeneratedEntry || l.inputs.IsGenerated(e)

	succeeded := uint64(1)
	if reply.IsRejected {
		succeeded = 0
	}
	l.stats.Entries++
	l.stats.Succeeded += succeeded
	for _, k := range l.program.KindsOf(e, reply.Kinds) {
		l.kinds[k].Applied++
		l.kinds[k].Succeeded += succeeded
	}
	for _, k := range reply.Kinds {
		if k >= len(l.kinds) && !reply.IsRejected {
			l.otherBranches = ordered.Add(l.otherBranches, k)
		}
	}
}

// settle tells the frontier what a judged log has reached, and gives it to the corpus if that is new.
func (l *ledger) settle(j job, s script, run *result) {
	goals := l.frontier.GoalsIn(s.Entries, run.Replies)
	if run.covers {
		l.frontier.Release(j.proposal, goals)
	}
	if isUnsaved := l.frontier.Settle(goals, j.depth); !isUnsaved || j.isGiven || l.options.Keep == nil {
		return
	}

	log := fsmlog.FromScript(s, j.clock)
	log.Name, log.Places = j.name, nil
	for i, e := range s.Entries {
		log.Entries[i].IsGenerated = l.inputs.IsGenerated(e)
	}
	l.update(func() { l.options.Keep(log) })
}

// isMonotonous reports whether the search has only repeated one entry to no effect, though the machine has other kinds.
// The caller holds the lock.
func (l *ledger) isMonotonous() bool {
	lacksKind := slices.ContainsFunc(l.kinds, func(k Kind) bool { return k.Applied == 0 })
	return l.searches && !l.options.Supplements && !l.isVaried && lacksKind
}

// noteRepetition records whether a log that repeats one command changes the state after its first use.
func (j *judge) noteRepetition(s script, plain *result) {
	l := j.ledger
	var matters bool
	l.update(func() { matters = l.isMonotonous() })

	first := slices.IndexFunc(s.Entries, func(e entry) bool { return !e.IsConfiguration() })
	isOther := func(e entry) bool { return !e.IsConfiguration() && !slices.Equal(e.Data, s.Entries[first].Data) }
	if !matters || s.Commands() < 2 || slices.ContainsFunc(s.Entries, isOther) || !plain.isComplete() {
		return
	}

	// The changes of members stay, since a machine may store them.
	isRepeat := func(e entry) bool { return !e.IsConfiguration() && e.Index != s.Entries[first].Index }
	once := j.play(fsmlog.Placed(slices.DeleteFunc(slices.Clone(s.Entries), isRepeat), fsmlog.Places{}), check.Uninterrupted)
	if j.resume() || !once.isComplete() {
		return
	}

	isChange := func(d image.Difference) bool { return !j.noise.has(d) }
	if slices.ContainsFunc(image.Distinct(once.End, plain.End), isChange) ||
		j.hasUnreadState() && !sameContents(once, plain) {
		l.update(func() { l.isVaried = true })
	}
}

// whyNotGenerated returns Result.NotGenerated. All jobs have ended.
func (l *ledger) whyNotGenerated() string {
	switch {
	case !l.searches, l.options.Supplements, !l.program.CanGenerate(), l.hasGeneratedEntry, l.isDecidedLocked():
		return ""
	case l.generated.logs == 0, l.judgedWalks == 0 && l.lostGenerated == 0:
		return "the search ended before a generated log was judged"
	case l.judgedWalks == 0:
		return "each generated log hung or ended the process"
	}
	return "each command was either one of the recorded ones, or could not be applied"
}

// walkCaveats says what walks have found, and the checks have had no time for. All jobs have ended.
func (l *ledger) walkCaveats() []string {
	if l.isDecidedLocked() {
		return nil
	}
	return l.frontier.Caveats()
}
