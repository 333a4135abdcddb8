package fsmcheck

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

// Generator generates the commands of one log after another, and learns from their effects. One goroutine uses it.
type Generator interface {
	// Begin starts a log on a new machine.
	Begin(seed uint64)
	// Next returns the command for an entry with the given time, unless it has none.
	Next(now time.Time) (data []byte, ok bool)
	// Observe gets each command of the log, recorded or generated, once it has been applied. reply may be nil.
	Observe(e Entry, effect Effect, reply *image.Image)
}

// Effect says how the application of a command has ended.
type Effect int

const (
	Succeeded Effect = iota
	Rejected
	Panicked
	// Crashed means that the process has ended.
	Crashed
	Hung
	// Denied means that the sandbox has denied an action.
	Denied
)

const (
	// recordedPercent is the share of recorded commands among those that follow the beginning of a generated log.
	recordedPercent = 20
	// maxDrafts limits the logs that are generated for one that is judged.
	maxDrafts = 4
)

func (l *ledger) canGenerate() bool { return l.program.NewGenerator != nil }

// isGeneratorsFault reports whether a generated command has lost a log. The generator avoids its kind, so mixes
// need not become shorter.
func (l *ledger) isGeneratorsFault(j job, lost *protocol.Entry) bool {
	return j.generates && l.isGenerated(*lost)
}

// generate returns a script that continues the beginning of a job.
//
// A draft takes one run, and its checks take dozens. So while some kind of command has not succeeded, drafts without a
// new kind only teach the generator.
func (rn *runner) generate(j job, random *rand.Rand) script {
	var lacksKinds bool
	rn.ledger.update(func() { lacksKinds = len(rn.ledger.kindsWithoutSuccess()) > 0 })

	for drafts := 1; ; drafts++ {
		entries, run := rn.draft(j, random)
		isLast := drafts == maxDrafts || !lacksKinds || run.failure != nil
		if isLast || rn.ledger.hasNewKind(script{Entries: entries}, run) || rn.ledger.isOver(j) {
			return snapshotAt(entries, len(entries)-random.IntN(1+len(entries)/2), random)
		}
	}
}

// draft applies the beginning of a job and further commands to a new machine. If the machine has failed, the last of
// the entries is the cause.
func (rn *runner) draft(j job, random *rand.Rand) (entries []entry, run *result) {
	if rn.generator == nil {
		rn.generator = rn.program.NewGenerator(rn.ledger.given)
	}
	planned, isOpen := rn.ledger.plan(j, random)
	rn.generator.Begin(random.Uint64())
	rn.abandoned = nil
	rn.acceptsEntries = false

	run = &result{ops: check.Ops{session.Open{}}}
	s := rn.begin(run)
	run.failure = s.Do(run.ops...)
	isDenied := false
	for _, e := range planned {
		if run.failure != nil || isDenied {
			break
		}
		if isOpen[e.Index] {
			// Without a new command, the entry keeps its recorded one.
			if data, ok := rn.generator.Next(e.AppendedAt); ok {
				e.Data, e.Extensions = data, nil
			} else if len(rn.ledger.given) == 0 {
				continue
			}
		}

		entries = append(entries, e)
		isDenied = rn.applyNext(run, s, entries) == Denied && rn.ledger.hasGenerated(script{Entries: entries})
	}
	rn.finish(run, s)

	// A made-up path or address must not make the search undecided, as the denial of a recorded one does.
	if isDenied {
		rn.ledger.caveat("some generated entries were left out, since the sandbox denied their actions")
		run.failure = nil
		return entries[:len(entries)-1], run
	}
	return entries, run
}

// plan returns the entries of a draft, and the indexes of those whose commands are to be generated. Until then, these
// have recorded commands too, if there are any.
func (l *ledger) plan(j job, random *rand.Rand) (entries []entry, isOpen map[uint64]bool) {
	var m mixer
	l.update(func() {
		m = l.mixer
		m.avoided = maps.Clone(m.avoided)
	})

	beginning := j.scripts[0].Entries
	n := max(1, min(generatedSteps/2+random.IntN(generatedSteps), m.maxLength-len(beginning)))
	commands := make([]Entry, n)
	if len(m.logs) > 0 {
		commands = m.pieces(random, n)
	}

	isOpen = map[uint64]bool{}
	entries = slices.Clone(beginning)
	for _, e := range continued(beginning, commands, j.clock.UTC(), random) {
		if !e.IsConfiguration() || !m.avoidsMembers {
			entries = append(entries, e)
		}
		isOpen[e.Index] = !e.IsConfiguration() && (len(m.logs) == 0 || random.IntN(100) >= recordedPercent)
	}
	return entries, isOpen
}

// applyNext applies the last of the entries, and tells the generator its effect.
func (rn *runner) applyNext(run *result, s *session.Session, entries []entry) (effect Effect) {
	at := len(entries) - 1
	e := entries[at]
	op := session.Apply{Entries: entries[at:], At: at}
	run.ops = append(run.ops, op)
	s.Denied = ""
	run.failure = s.Do(op)

	switch {
	case s.Denied != "":
		effect = Denied
	case run.failure.Is(session.Crash, session.OutOfMemory):
		effect = Crashed
	case rn.abandonmentFor(run, run.failure) != nil:
		effect = Hung
	case run.failure != nil:
		effect = Panicked
	case s.Replies[at].IsRejected:
		effect = Rejected
	}

	if !e.IsConfiguration() {
		applied := Entry{Index: e.Index, Data: e.Data, IsGenerated: rn.ledger.isGenerated(e)}
		rn.generator.Observe(applied, effect, s.Replies[at].Value)
	}
	return effect
}
