package fsmcheck

import (
	"slices"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// tally counts what the judged logs have reached, so that the verdict can tell a pass from a search that has seen too
// little. The search's lock guards it.
type tally struct {
	program *fsmprogram.Program
	options *Options
	inputs  *fsmlog.Inputs

	// stats lacks the fields that search.stats adds.
	stats Stats
	// kinds counts the entries of each kind of command. A kind is usually a branch by which Apply dispatches.
	kinds []Kind
	// reached says for each block of the user's code whether a judged entry has run it.
	reached []bool
	// otherBranches has the branches that have succeeded among Program.OtherBranches, a second guess at the kinds.
	otherBranches []int
	// hasGeneratedEntry is set once a generated entry has been judged.
	hasGeneratedEntry bool
	// firstCommand points to the data of the first judged command, or is nil.
	firstCommand *string
	// isVaried is set once a command has had other data than the first, or a repetition of the first has changed the
	// state.
	isVaried bool
	// changed is set once entries have changed something that the judge can see. It needs no lock.
	changed atomic.Bool
	// restored is set once a snapshot has been restored. It needs no lock.
	restored atomic.Bool

	// lossReasons has the distinct reasons why logs could not be judged.
	lossReasons []string
	// losses has each of those reasons with the name of its first log.
	losses []string
	// earlierTries counts the runs of earlierSuccess for each place of a panic.
	earlierTries map[string]int
}

func newTally(p *fsmprogram.Program, o *Options, inputs *fsmlog.Inputs) *tally {
	t := &tally{program: p, options: o, inputs: inputs, reached: make([]bool, len(p.Blocks)),
		earlierTries: map[string]int{}}
	for _, name := range p.Kinds {
		t.kinds = append(t.kinds, Kind{Name: name})
	}
	return t
}

// countLog counts a judged log. run is its uninterrupted run.
func (t *tally) countLog(s script, run *runResult) {
	t.stats.Judged++
	for i, e := range s.Entries {
		t.countEntry(e, run.Replies[i])
	}
}

// countDropped counts the entries that were taken out of a log because Apply has failed at them. They count as
// rejected.
func (t *tally) countDropped(entries []droppedEntry) {
	for _, d := range entries {
		t.countEntry(d.entry, session.Reply{Kinds: d.kinds, IsRejected: true})
	}
}

// countEntry counts an entry of a judged log.
func (t *tally) countEntry(e entry, reply session.Reply) {
	for _, block := range reply.Blocks {
		t.reached[block] = true
	}
	if e.IsConfiguration() {
		return
	}

	if t.firstCommand == nil {
		t.firstCommand = new(string(e.Data))
	}
	t.isVaried = t.isVaried || *t.firstCommand != string(e.Data)
	t.hasGeneratedEntry = t.hasGeneratedEntry || t.inputs.IsGenerated(e)

	succeeded := uint64(1)
	if reply.IsRejected {
		succeeded = 0
	}
	t.stats.Entries++
	t.stats.Succeeded += succeeded
	for _, k := range t.program.KindsOf(e, reply.Kinds) {
		t.kinds[k].Applied++
		t.kinds[k].Succeeded += succeeded
	}
	for _, k := range reply.Kinds {
		if k >= len(t.kinds) && !reply.IsRejected {
			t.otherBranches = ordered.Add(t.otherBranches, k)
		}
	}
}

// countLoss counts a log that could not be judged.
func (t *tally) countLoss(reason, log string) {
	t.stats.Lost++
	if !slices.Contains(t.lossReasons, reason) {
		t.lossReasons = append(t.lossReasons, reason)
		t.losses = append(t.losses, reason+", in "+log)
	}
}

func (t *tally) firstLosses() string {
	const shown = 3
	return firstOf(t.losses, shown, "; ")
}

func (t *tally) kindsWithoutSuccess() []Kind {
	return slices.DeleteFunc(slices.Clone(t.kinds), func(k Kind) bool { return k.Succeeded > 0 })
}

func (t *tally) succeededKinds() int { return len(t.kinds) - len(t.kindsWithoutSuccess()) }

// hasTooFewKinds reports whether fewer than half of the kinds of command have succeeded, or not all with
// Options.NeedAllKinds. That must hold for both guesses at the kinds.
func (t *tally) hasTooFewKinds() bool {
	tooFew := func(n, all int) bool { return 2*n < all || (t.options.NeedAllKinds && n < all) }
	others := t.program.OtherBranches
	return tooFew(t.succeededKinds(), len(t.kinds)) && (others == 0 || tooFew(len(t.otherBranches), others))
}

// hasNewKind reports whether a kind of command has succeeded in a run, and in no judged log so far.
func (t *tally) hasNewKind(s script, run *runResult) bool {
	isNew := func(k int) bool { return t.kinds[k].Succeeded == 0 }
	for i, e := range s.Entries {
		if reply := run.Replies[i]; !reply.IsRejected && slices.ContainsFunc(t.program.KindsOf(e, reply.Kinds), isNew) {
			return true
		}
	}
	return false
}

// repeatsOneEntry reports whether the search has only repeated one command to no effect, though the machine has other
// kinds of command.
func (t *tally) repeatsOneEntry() bool {
	lacksKind := slices.ContainsFunc(t.kinds, func(k Kind) bool { return k.Applied == 0 })
	return t.options.hasWalks() && !t.isVaried && lacksKind
}

// noteRepetition sets isVaried if a log repeats one command, and the repetitions change the state, as they do in a
// counter. It compares the log's run with a run that has the command only once.
func (j *judge) noteRepetition(s script, plain *runResult) {
	search := j.search
	var matters bool
	search.update(func() { matters = search.tally.repeatsOneEntry() })

	first := slices.IndexFunc(s.Entries, func(e entry) bool { return !e.IsConfiguration() })
	isOther := func(e entry) bool { return !e.IsConfiguration() && !slices.Equal(e.Data, s.Entries[first].Data) }
	if !matters || s.Commands() < 2 || slices.ContainsFunc(s.Entries, isOther) || !plain.isComplete() {
		return
	}

	// The changes of members stay, since a machine may store them.
	isRepeat := func(e entry) bool { return !e.IsConfiguration() && e.Index != s.Entries[first].Index }
	once := j.play(script{Entries: slices.DeleteFunc(slices.Clone(s.Entries), isRepeat)}, check.Uninterrupted)
	if j.clearAbandoned() || !once.isComplete() {
		return
	}

	isChange := func(d image.Difference) bool { return !j.noise.has(d) }
	if slices.ContainsFunc(image.Distinct(once.End, plain.End), isChange) ||
		(j.hasUnreadState() && !sameContents(once, plain)) {
		search.update(func() { search.tally.isVaried = true })
	}
}
