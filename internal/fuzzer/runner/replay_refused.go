package runner

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A replay holds if its bug was fixed, but also if its calls no longer reach the bug, as when the program issues other
// IDs. It cannot tell these apart, so its verdict names the steps that were refused or did not apply.

// noteRefusal records that the call or upgrade with the given cost center has not succeeded. step is the one in which
// the result has arrived.
func (out *replayed) noteRefusal(t *Target, step, center int, result *fsm.Result) {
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
		if a.upgrades == center {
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

// replayReservations returns the end of the summary of a replay that held, which says what weakens that verdict.
func (r *Result) replayReservations() wording.Text {
	var skipped, refused uint64
	for _, p := range r.Replays {
		skipped += uint64(p.Skipped)
		refused += uint64(len(p.Refused))
	}

	all := slices.Clone(r.fsmGaps)
	if clause := r.unresolvedClause(); clause != "" {
		all = append(all, wording.Verbatim(clause))
	}
	if skipped > 0 {
		all = append(all, wording.Format("%s did not apply", display.Count(skipped, "step")))
	}
	if i := slices.IndexFunc(r.Replays, func(p Replay) bool { return len(p.Refused) > 0 }); i >= 0 {
		p := &r.Replays[i]
		all = append(all, wording.Format("the program refused %s, first %s in step %d of %s",
			display.Count(refused, "step"), p.firstRefusal, p.Refused[0], display.OneLine(p.File)))
	}
	return butClause(all)
}
