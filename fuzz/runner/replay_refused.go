package runner

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A replay holds if its bug was fixed, but also if its calls no longer reach the bug, as when the program issues other
// IDs. It cannot tell these apart, so its verdict names the steps that were refused or did not apply.

// noteRefusal records that the call or upgrade with the given cost center has not succeeded. step is the number of the
// step in which the result has arrived.
func (out *replayOutcome) noteRefusal(t *Target, step, center int, result *fsm.Result) {
	if len(out.refused) == 0 {
		out.firstRefusal = t.refusalText(center, result)
	}
	if n := len(out.refused); n == 0 || out.refused[n-1] != step {
		out.refused = append(out.refused, step)
	}
}

// refusalText names the method or upgrade with the given cost center, and its result.
func (t *Target) refusalText(center int, result *fsm.Result) wording.Text {
	for _, a := range t.Apps {
		if a.upgradeCenter == center {
			return a.upgradeSubject()
		}
		for _, release := range []*Release{a.First, a.Last} {
			for _, m := range release.ByName {
				if m.Center == center {
					return wording.Format("%s (%s)", wording.Method(sequence.MethodText(a.Name, m.Export)).Escaped(),
						wording.Answer(errorResultText(m, release.Module.Interface, result)))
				}
			}
		}
	}
	return wording.Words("a call of a created canister")
}

// replayCaveats returns the caveats of a replay that held.
func (r *Result) replayCaveats() Summary {
	var skipped, refused uint64
	for _, p := range r.Replays {
		skipped += uint64(p.Skipped)
		refused += uint64(len(p.Refused))
	}

	s := r.fsmGaps

	// A replay with an unresolved reference may have missed the failure that it was saved for.
	if i := slices.IndexFunc(r.Replays, func(p Replay) bool { return len(p.Unresolved) > 0 }); i >= 0 {
		p := &r.Replays[i]
		s = s.But("a reference in step %d of %s did not resolve, so the call used the saved value",
			p.Unresolved[0], p.File)
	}
	if skipped > 0 {
		s = s.But("%s did not apply", display.Count(skipped, "step"))
	}
	if i := slices.IndexFunc(r.Replays, func(p Replay) bool { return len(p.Refused) > 0 }); i >= 0 {
		p := &r.Replays[i]
		s = s.But("the program refused %s, first %s in step %d of %s",
			display.Count(refused, "step"), p.firstRefusal, p.Refused[0], p.File)
	}
	return s
}
