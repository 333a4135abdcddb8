package fsmcheck

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// ownValues are the places in which machines differ before they get an entry, such as a port or the time of the start.
type ownValues struct {
	paths []string
	// kinds has the collections whose keys differ, and the fields that differ in many elements.
	kinds []string
}

// learn adds the places in which two images differ. A collection whose keys differ is added whole.
func (o *ownValues) learn(a, b *image.Image) {
	if a == nil || b == nil {
		return
	}

	counts := map[string]int{}
	for _, d := range image.Distinct(a, b) {
		counts[d.Kind]++
		hasOtherKeys := d.Before == nil || d.After == nil
		if !hasOtherKeys {
			o.paths = appendNew(o.paths, d.Path)
		}

		// A full list may lack further places, such as the sixth shard.
		if !d.Stored && (hasOtherKeys || counts[d.Kind] == image.MaxOfKind) {
			o.kinds = appendNew(o.kinds, d.Kind)
		}
	}
}

func (o *ownValues) has(d image.Difference) bool {
	return slices.Contains(o.paths, d.Path) || slices.Contains(o.kinds, d.Kind)
}

// idleTime is how long a new machine is left alone, to see what its goroutines change without an entry.
const idleTime = 60 * time.Millisecond

// learnBaseline creates the first machines. It finds out what differs between two new ones, and whether they can share
// a process.
func (rn *runner) learnBaseline() error {
	h := rn.newHost()
	rn.begin(settings{})
	rn.machine(h)
	rn.facts = rn.current.facts
	h.close()
	rn.stopProcess()

	first := rn.play(script{}, side{})
	second := rn.play(script{}, side{})
	rn.empty, rn.emptyLocal = first.end, first.lastLocal()
	rn.inNewProcesses(func() {
		rn.own.learn(first.end, rn.play(script{}, side{}).end)
		rn.own.learn(first.end, rn.play(script{}, side{variant: variant{settle: idleTime}}).end)
		if hasOwnClock(&rn.survey) { // a table of migrations may have their times
			rn.own.learn(first.end, rn.play(script{}, laterTrial.otherSide()).end)
		}
	})
	if l := rn.lost.Load(); l != nil && l.needsNewProcesses {
		rn.isolate("a process with several has crashed")
		rn.lost.Store(nil)
		return rn.learnBaseline()
	} else if l != nil {
		return cmp.Or(l.err, errors.New(l.reason))
	}
	rn.isolateUnlessNew(second)

	// Real replicas start at other times, and with other random numbers.
	for _, source := range sourcesOf(first.sites[inConstructor]) {
		for variant := 1; variant <= source.Variants(); variant++ {
			how := settings{phase: inConstructor, variation: protocol.Variation{Source: source, Variant: variant}}
			rn.own.learn(first.end, rn.play(script{}, side{settings: how}).end)
			rn.forgetLoss() // a certificate may have expired at that time, or the like
		}
	}
	return nil
}

// isolateUnlessNew gives each machine its own process unless the new machine of a run is like the first.
func (rn *runner) isolateUnlessNew(run *result) {
	isForeign := func(d image.Difference) bool { return !rn.own.has(d) }
	if run.end != nil && slices.ContainsFunc(image.Distinct(rn.empty, run.end), isForeign) {
		rn.isolate("a second one does not start like the first")
	}
}

// checkSharing looks for state that earlier machines have left in the process. It would hide what a snapshot loses.
func (rn *runner) checkSharing() {
	rn.isolateUnlessNew(rn.play(script{}, side{}))
	if rn.isolated || !rn.hasUnreadState() {
		return
	}

	used := rn.emptySnapshot()
	rn.stopProcess()
	if fresh := rn.emptySnapshot(); len(used.finalSnapshot) != len(fresh.finalSnapshot) && !rn.isOverdue() {
		rn.isolate("a second one does not start like the first")
	}
}

// noteChanges records whether the entries of a run have changed anything that the judge reads.
func (rn *runner) noteChanges(run *result) {
	if !run.isComplete() {
		return
	}

	for _, state := range []*image.Image{cmp.Or(run.cut, run.end), run.end} {
		for _, d := range image.Distinct(rn.empty, state) {
			// A machine in files may still count its entries in memory.
			rn.changesMemory = rn.changesMemory || !rn.own.has(d) && !d.Scalar
			if !rn.own.has(d) {
				rn.ledger.noteChange()
			}
		}
	}
	if rn.ledger.hasChange() || run.saved() == nil {
		return
	}

	// A header may differ in each snapshot, but hardly in its length.
	a, b := rn.emptySnapshot(), rn.emptySnapshot()
	isLonger := len(run.finalSnapshot) > len(a.finalSnapshot)+lengthSlack
	differs := isLonger || sameContents(a, b) && !sameContents(a, run.outcome)
	isNoLongerRefused := a.failure != nil
	if isNoLongerRefused || a.finalSnapshot != nil && differs {
		rn.ledger.noteChange()
	}
}

// emptySnapshot takes a snapshot of a new machine. Raft never does, so a failure is no finding. After a hang or a
// crash, it does not try again.
func (rn *runner) emptySnapshot() *outcome {
	if rn.unusableEmpty != nil || rn.isOverdue() {
		return cmp.Or(rn.unusableEmpty, &outcome{})
	}
	rn.begin(settings{})
	h := rn.newHost()
	r := rn.replica(h, variant{}, 0)
	saved := r.save()
	h.close()

	if f := r.outcome.failure; rn.forgetLoss() || f != nil && !f.isError() {
		rn.unusableEmpty = &outcome{}
		return rn.unusableEmpty
	} else if f == nil {
		r.outcome.finalSnapshot = saved
	}
	return r.outcome
}

// isRefusalOfEmpty reports whether a failure of Snapshot is the error that it returns in a new machine.
func (rn *runner) isRefusalOfEmpty(f *failure) bool {
	if rn.isOverdue() {
		return false
	}
	if rn.refusal == nil {
		rn.refusal = cmp.Or(rn.emptySnapshot().failure, &failure{})
	}
	return f.text == rn.refusal.text && f.text != errNilSnapshot.Error()
}
