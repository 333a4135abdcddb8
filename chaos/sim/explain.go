package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// explainTimeout bounds the CPU time of the search for a divergence's cause. maxShown is the number of pages reported
// per memory.
const (
	explainTimeout = 20 * time.Second
	maxShown       = 4
)

// stateCheckers lists the checkers whose violations may stem from differing states. For those, explainer.explain compares
// the replicas' states. It also compares them if the first violation is of liveness, since replicas may have stalled by
// rejecting their checkpoints.
var stateCheckers = []string{"root-agreement", "checkpoint-truth", "replay-equivalence", "apply-order", "exactly-once", "conservation"}

// explainer captures the replicas' states at the first violation, and afterwards searches them for its cause.
type explainer struct {
	dir, modules string // for temporary files, and Options.Modules
	log          *appliedLog
	members      members
	replayer     *replayer
	memory       *memoryAudit

	// captured holds the states captured at the first violation. captureOnce starts the goroutine that fills it, and
	// capturing waits for that goroutine.
	captureOnce sync.Once
	capturing   sync.WaitGroup
	captured    []*capturedState
}

// explain looks for the cause of the first violation that may stem from differing states, and adds it to the violation.
// It replays the committed log on a reference machine and compares the replicas' states with the result and with each
// other.
func (ex *explainer) explain(ctx context.Context, v *check.Verdict) {
	var found *check.Violation
	for _, f := range v.Findings {
		first := f.Checker == v.Leading
		if f.State == check.Broken && (slices.Contains(stateCheckers, f.Checker) && (found == nil || first) || first && f.Checker == "liveness") {
			found = f.Violation
		}
	}
	if found == nil {
		ex.explainContents(v)
		return
	}
	began := cpuTime()
	if len(ex.captured) == 0 { // it was found when the run was over
		ex.captureStates(found)
	}
	ex.captureFailedAudits()
	x := &explanation{ex: ex, v: found, deadline: began + explainTimeout, roots: map[fsm.RoundNumber]pagetrie.Hash{},
		rootAtIndex: map[uint64]pagetrie.Hash{}}
	lines, err := x.run(ctx)
	if err != nil {
		lines = append(lines, "nothing more can be said: "+err.Error())
	}
	for i := range lines { // the directories are gone when the report is read
		lines[i] = strings.ReplaceAll(lines[i], ex.dir+"/", "")
	}
	found.Where, found.Searched = append(lines, ex.memory.describe()...), cpuTime()-began
}

// explainContents adds the relevant log entries and rounds to the violation of the checker v.Leading.
func (ex *explainer) explainContents(v *check.Verdict) {
	for _, f := range v.Findings {
		if f.State == check.Broken && f.Checker == v.Leading {
			began := cpuTime()
			f.Violation.Where = ex.describeEvidence(f.Violation)
			f.Violation.Searched = cpuTime() - began
		}
	}
}

// explanation holds the state of one search for the cause of a divergence.
type explanation struct {
	ex       *explainer
	v        *check.Violation
	deadline time.Duration // deadline, as a value of cpuTime
	// log is the committed log. roots and at hold the roots from its replay, by round and by log index.
	log         *committedLog
	roots       map[fsm.RoundNumber]pagetrie.Hash
	rootAtIndex map[uint64]pagetrie.Hash
	last        fsm.RoundNumber
}

func (x *explanation) run(ctx context.Context) ([]string, error) {
	x.log = newCommittedLog(x.ex.log.all(), x.deadline)
	wrong, err := x.divergedStates(ctx)
	if err != nil {
		return nil, err
	}
	if len(wrong) == 0 {
		lines, err := x.compareCheckpoints(ctx)
		if err == nil && len(lines) == 0 {
			lines = []string{fmt.Sprintf("every available state and checkpoint matches a replay of the log on a "+
				"reference machine up to round %d: the states do not differ", x.last)}
			lines = append(lines, x.ex.describeEntry(x.ex.firstDifferentIndex())...)
		}
		return lines, err
	}
	var lines []string
	for _, cs := range wrong {
		lines = append(lines, fmt.Sprintf("the state of %s after round %d (entry %d) differs from a replay of the "+
			"log on a reference machine", cs.label, cs.round, cs.index))
	}
	lines = append(lines, x.describeEarlierDivergence()...)
	cs := wrong[0]
	from, _, _ := x.ex.replayer.origin()
	r, err := replay.Replay(ctx, replay.Config{Log: x.log, Checkpoints: []string{cs.path}, From: from, Known: x.knownRoot,
		Options: replay.Options{ModuleCache: x.ex.modules, OptLevel: levelOf("", x.ex.replayer.opts.Load)},
		Scratch: x.ex.dir})
	if err != nil {
		return lines, err
	}
	if f := r.Finding; f != nil {
		lines = append(lines, x.describe(f, cs)...)
	}
	return append(lines, x.compareWithOthers(cs)...), nil
}

// describe formats the finding f, which explains why the captured state cs differs from the replay, as lines for the
// violation.
func (x *explanation) describe(f *replay.Finding, cs *capturedState) []string {
	var lines []string
	if f.Cause != nil {
		lines = append(lines, f.Cause.String())
	}
	if f.Difference != nil {
		lines = append(lines, f.Difference.Words(x.referenceLabel(cs), cs.label)...)
	}
	if f.Cause == nil && uint64(f.Round) == x.v.Round && f.Since+1 == f.Round {
		lines = append(lines, x.describeMessages(cs.index)...)
	}
	return lines
}

// describeMessages lists the first few messages of the round at a log index, as candidates for the cause of a
// difference.
func (x *explanation) describeMessages(index uint64) []string {
	round := x.log.rounds[index]
	if round == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("the difference came with entry %d; messages in it: %d", index, len(round.Messages))}
	for i := range round.Messages[:min(len(round.Messages), maxShown)] {
		lines = append(lines, fmt.Sprintf("message %d: %s", i+1, replay.MessageText(&round.Messages[i])))
	}
	return lines
}

// describeEarlierDivergence describes the first round whose reported root differs from the replay, if it precedes the
// violation.
func (x *explanation) describeEarlierDivergence() []string {
	for _, index := range slices.Sorted(maps.Keys(x.log.rounds)) {
		r := x.log.first[index]
		if r.root == (pagetrie.Hash{}) || x.rootAtIndex[index] == (pagetrie.Hash{}) || r.root == x.rootAtIndex[index] {
			continue
		}
		if x.v.Round == 0 || uint64(r.number) < x.v.Round {
			return append([]string{fmt.Sprintf("round %d already differs from the replay, on the replica that "+
				"applied it first", r.number)}, x.describeMessages(index)...)
		}
		return nil
	}
	return nil
}

// referenceLabel returns the label for the correct side in a comparison with cs: "the log", followed by the names of
// the replicas whose captured state at the same index matches the replay.
func (x *explanation) referenceLabel(cs *capturedState) string {
	var who []string
	for _, other := range x.ex.captured {
		if other.index == cs.index && other.view != nil && other.view.Head().Root == x.rootAtIndex[cs.index] {
			who = append(who, other.label)
		}
	}
	if len(who) == 0 {
		return "the log"
	}
	return "the log (and " + strings.Join(who, ", ") + ")"
}

// compareWithOthers compares cs, a captured state that differs from the replay, with the other replicas' states at the
// same index. Two replicas may be wrong in the same way or in different ways.
func (x *explanation) compareWithOthers(cs *capturedState) []string {
	var lines []string
	for _, other := range x.ex.captured {
		if other == cs || other.index != cs.index || other.path == "" || cs.view == nil || other.view == nil {
			continue
		}
		d, err := replay.CompareDirs(other.path, cs.path, maxShown)
		switch root := other.view.Head().Root; {
		case err != nil:
			lines = append(lines, fmt.Sprintf("%s and %s can't be compared: %v", other.label, cs.label, err))
		case d.Empty():
			lines = append(lines, fmt.Sprintf("%s has the same state as %s", other.label, cs.label))
		case root != x.rootAtIndex[other.index]:
			lines = append(lines, d.Words(other.label, cs.label)...)
		}
	}
	return lines
}

// divergedStates replays the log on a reference machine and returns the captured states that differ from it.
// Checkpoints come first, then states of the violation's round.
func (x *explanation) divergedStates(ctx context.Context) ([]*capturedState, error) {
	err := x.replayLog(ctx, func(index uint64, machine *fsm.Machine) error {
		at := machine.Latest()
		x.rootAtIndex[index], x.roots[at.Round], x.last = at.Root, at.Root, at.Round
		return nil
	})
	if err != nil {
		return nil, err
	}
	var wrong []*capturedState
	for i, cs := range x.ex.captured {
		path, err := cs.write(filepath.Join(x.ex.dir, fmt.Sprintf("witness-%d", i)))
		if err != nil {
			return nil, err
		}
		m, err := replicadir.ReadManifest(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", cs.label, err)
		}
		if want, ok := x.rootAtIndex[cs.index]; ok && m.Root != want {
			wrong = append(wrong, cs)
		}
	}
	rank := func(cs *capturedState) int { // a checkpoint, then a state of the round, then others
		switch {
		case cs.view == nil:
			return 0
		case uint64(cs.round) == x.v.Round:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(wrong, func(a, b *capturedState) int { return rank(a) - rank(b) })
	return wrong, nil
}

// replayLog replays the log on a reference machine and invokes the callback after every entry.
func (x *explanation) replayLog(ctx context.Context, each func(index uint64, machine *fsm.Machine) error) (err error) {
	machine, err := x.ex.replayer.newReferenceMachine()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, machine.Close()) }()
	for _, _, index := x.ex.replayer.origin(); index <= x.log.last; index++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		if cpuTime() > x.deadline {
			return errSearchTimeout
		}
		if round := x.log.rounds[index]; round != nil {
			if _, err := machine.ApplyRound(index, round); err != nil {
				return fmt.Errorf("replay entry %d: %w", index, err)
			}
		}
		if err := each(index, machine); err != nil {
			return err
		}
	}
	return nil
}

// compareCheckpoints compares all of the replicas' checkpoints with the replay. It describes the first that differs or
// is unreadable, and counts the others.
func (x *explanation) compareCheckpoints(ctx context.Context) ([]string, error) {
	kept, err := x.ex.members.listCheckpoints()
	if err != nil {
		return nil, err
	}
	var lines []string
	others := 0
	err = x.replayLog(ctx, func(index uint64, machine *fsm.Machine) error {
		if len(kept[index]) == 0 {
			return nil
		}
		right, err := replay.WriteCheckpoint(machine, filepath.Join(x.ex.dir, fmt.Sprintf("right-%d", index)), index)
		if err != nil {
			return err
		}
		for _, cs := range kept[index] {
			d, err := replay.CompareDirs(right, cs.path, maxShown)
			switch {
			case err == nil && d.Empty():
			case len(lines) > 0:
				others++
			case err != nil:
				lines = append(lines, fmt.Sprintf("%s of entry %d, round %d, can't be read: %v", cs.label, index, machine.Latest().Round, err))
			default:
				lines = append(lines, fmt.Sprintf("%s of entry %d, round %d, differs from the replay", cs.label, index,
					machine.Latest().Round))
				lines = append(lines, d.Words("the log", cs.label)...)
			}
		}
		return nil
	})
	if others > 0 {
		lines = append(lines, fmt.Sprintf("and so do %d more checkpoints", others))
	}
	return lines, err
}

// knownRoot implements replay.Config.Known. It returns a round's root from the reference replay. The root counts as
// known only if the first replica to apply the round reported the same root, and the round precedes the violation's
// round, if it has one.
func (x *explanation) knownRoot(round fsm.RoundNumber) (pagetrie.Hash, bool) {
	reported, ok := x.log.reported[round]
	root := x.roots[round]
	return root, ok && reported == root && (x.v.Round == 0 || uint64(round) < x.v.Round)
}
