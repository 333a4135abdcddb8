package fsmtest

import (
	"bytes"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// try runs a script under both variants of the check w, and returns the difference that judge finds, or nil.
func (rn *runner) try(w *check, s script, known noise) *finding {
	if w.try != nil {
		return w.try(s)
	}
	return rn.judge(w, s, rn.runScript(s, w.base), rn.runScript(s, w.other), known)
}

// judge compares two outcomes of the script s, leaving out the noise in known and the ignored paths. It returns a
// finding for the most informative difference, or nil if there is none.
func (rn *runner) judge(w *check, s script, base, other *outcome, known noise) *finding {
	found := func(at where, d []image.Difference) *finding {
		return &finding{check: w, where: at, differences: d, script: s,
			note: w.note || at == inBytes && !rn.SameBytes}
	}
	if other.failure != nil || base.failure != nil {
		f := found(inAnswers, nil)
		f.failure = other.failure
		if base.failure != nil {
			f.failure = base.failure
		}
		return f
	}
	memory := rn.differences("", known, base.cut, other.cut)
	if len(memory) > 0 && !w.memoryOnlyIsNote {
		return found(inMemory, memory)
	}
	for i := range base.answers {
		if s.entries[i].membership {
			continue
		}
		if d := rn.differences(answerRoot, known, base.answers[i], other.answers[i]); len(d) > 0 {
			f := found(inAnswers, d)
			f.entry = i
			return f
		}
	}
	end := rn.differences("", known, base.end, other.end)
	if len(end) > 0 && !w.memoryOnlyIsNote {
		return found(inFinalMemory, end)
	}
	if f := rn.judgeSnapshots(w, base, other, known, found); f != nil && (!f.note || len(memory)+len(end) == 0) {
		return f
	}
	if memory = append(memory, end...); len(memory) > 0 {
		f := found(inFinalMemory, memory)
		f.note = true
		return f
	}
	return nil
}

// judgeSnapshots compares the final snapshots of two outcomes. If their bytes differ, it restores both and returns a
// finding if the restored states differ. A difference in bytes alone is a finding only for the check "again", which
// runs the same script twice.
func (rn *runner) judgeSnapshots(w *check, base, other *outcome, known noise, found func(where, []image.Difference) *finding) *finding {
	if bytes.Equal(base.finalSnapshot, other.finalSnapshot) {
		return nil
	}
	a, b := rn.restoredImage(base.finalSnapshot), rn.restoredImage(other.finalSnapshot)
	if d := rn.differences("", known, a, b); len(d) > 0 {
		return found(inSnapshot, d)
	}
	if w.name != "again" {
		return nil
	}
	return found(inBytes, nil)
}

func (rn *runner) restoredImage(saved []byte) *image.Image {
	h := newHost(rn.t)
	defer h.close()
	r := rn.replica(h, variant{}, 0)
	r.restore(saved)
	return r.captureState()
}

// learnNoise returns the noise for the check w: the paths at which machines differ for harmless reasons. It collects
// them from these comparisons: two identical runs of s, idle machines of different ages, and two machines without
// commands that run under w's two variants.
func (rn *runner) learnNoise(w *check, s script) noise {
	known := noise{}
	alike := w.noiseVariants
	if alike == nil {
		alike = []variant{w.base, w.other}
	}
	for _, how := range alike {
		known.learn(rn.runScript(s, how), rn.runScript(s, how))
	}
	young, old := rn.runScript(script{}, variant{}), rn.runScript(script{}, variant{settle: idleTime})
	known.add("", young.end, old.end)
	// A collection that the young machine has not filled yet is one difference. Its elements differ only later.
	known.add("", old.cut, old.end)
	for _, d := range image.Differences(rn.runScript(script{}, w.base).end, rn.runScript(script{}, w.other).end) {
		// Ignore a field that the variant sets even in an empty machine, such as a count of restores. A field that
		// starts non-zero is still compared: it may be a limit that Restore forgets.
		if d.Before == nil || d.Before.Zero {
			known[d.Kind] = true
		}
	}
	return known
}

// idleTime is how long learnNoise leaves a new machine idle, so that its background goroutines have run.
const idleTime = 5 * time.Millisecond

// sameKind reports whether other is the same kind of finding as f. Shrinking uses it to avoid replacing one defect with
// a different one.
func (f *finding) sameKind(other *finding) bool {
	return f.note == other.note && (f.failure == nil) == (other.failure == nil) && (f.where == inBytes) == (other.where == inBytes) && (f.call == nil) == (other.call == nil)
}

// tries returns how many times a script must pass the check w to count as passing. Checks for nondeterministic failures
// need several runs.
func (rn *runner) tries(w *check) int {
	if w.memoryOnlyIsNote {
		return 6
	}
	return 1
}

// add adds all paths at which a and b differ, however many. root is answerRoot for two responses, and "" for memory.
func (n noise) add(root string, a, b *image.Image) {
	image.DifferencesExcept(a, b, func(d image.Difference) bool {
		n[root+d.Kind] = true
		return true
	})
}

func (n noise) has(root string, d image.Difference) bool { return n[root+d.Kind] }

// learn adds the paths at which two identically treated machines differ.
func (n noise) learn(a, b *outcome) {
	n.add("", a.cut, b.cut)
	n.add("", a.end, b.end)
	for i := range a.answers {
		n.add(answerRoot, a.answers[i], b.answers[i])
	}
}

// explains reports whether all differences between two images of memory are noise.
func (n noise) explains(a, b *image.Image) bool {
	return len(image.DifferencesExcept(a, b, func(d image.Difference) bool { return n.has("", d) })) == 0
}

func (n noise) filter(root string, found []image.Difference) []image.Difference {
	return slices.DeleteFunc(found, func(d image.Difference) bool { return n.has(root, d) })
}
