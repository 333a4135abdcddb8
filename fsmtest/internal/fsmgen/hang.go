package fsmgen

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
)

// A hang costs up to many seconds, so the generator drops the kind of command that causes it. That need not be the kind
// that hangs: an earlier command may have returned without releasing a lock.
//
// An outcome is proven harmless once a later command of the same log has succeeded. If a hang follows an unproven
// outcome, the earlier kind gets a strike, and the hanging kind is put on trial: it is sent only after harmless
// outcomes. If it hangs then too, it is dropped, and the strike is taken back. Finding a guilty kind thus costs about
// two hangs. A strike is also taken back when its outcome proves harmless, since a kind may hang for only some
// arguments.

const (
	// maxStrikes is the number of strikes at which a kind is dropped.
	maxStrikes = 2
	// toleratedHangingKinds is the number of kinds that may hang before all kinds without a success are paused.
	toleratedHangingKinds = 3
	// maxHangs is the number of hangs after which only kinds with a success are sent. Each such kind raises the limit
	// by two.
	maxHangs = 8
)

// kindHangs is the evidence that one kind of command causes hangs.
type kindHangs struct {
	// strikes has the kind's outcomes that were followed by a hang, and that are not proven harmless.
	strikes []outcome
	// isOnTrial is set from a hang after an unproven outcome until the kind next succeeds or hangs.
	isOnTrial bool
	// suspect is the outcome that preceded the hang, during a trial.
	suspect outcome
}

// outcome approximates a command's path through Apply.
type outcome struct {
	// form is the index of the command's form, or -1 if it has none.
	form   int
	effect fsmprogram.Effect
	// depth is the number of blocks of code that the command has run.
	depth int
}

// hangHistory is the evidence about hangs that concerns all kinds.
type hangHistory struct {
	// hangingKinds counts the kinds that have hung without an earlier command to blame.
	hangingKinds int
	// resumesAt is the value of generator.logs until which all kinds without a success are paused.
	resumesAt int
	// total counts all hangs.
	total int
	// workingKinds counts the kinds that have succeeded.
	workingKinds int
	// harmless has the outcomes after which a command has succeeded in the same log.
	harmless map[outcome]bool
	// unproven has the outcomes of the current log's generated commands that are not in harmless, in order.
	unproven []outcome
}

// areTooMany reports whether hangs have cost so much time that no further kinds should be tried.
func (h *hangHistory) areTooMany() bool { return h.total >= maxHangs+2*h.workingKinds }

// noteOutcome updates the evidence after a command. A success proves the log's earlier outcomes harmless.
func (g *generator) noteOutcome(o outcome, isGenerated bool) {
	h := &g.hangs
	if o.effect == fsmprogram.Succeeded {
		for _, earlier := range h.unproven {
			h.harmless[earlier] = true

			k := g.kinds[earlier.form]
			k.strikes = slices.DeleteFunc(k.strikes, func(strike outcome) bool { return strike == earlier })
		}
		h.unproven = nil
	}
	if isGenerated && o.form >= 0 && !h.harmless[o] {
		h.unproven = append(h.unproven, o)
	}
}

// attributeHang handles a hang at a command of the kind k. It either drops k, or suspects the command before it.
func (g *generator) attributeHang(k *kind) {
	g.hangs.total++
	if k.isOnTrial {
		// The kind has hung after harmless outcomes too, so the earlier kind was not the cause.
		suspect := g.kinds[k.suspect.form]
		if i := slices.Index(suspect.strikes, k.suspect); i >= 0 {
			suspect.strikes = slices.Delete(suspect.strikes, i, i+1)
		}
		k.isOnTrial = false
	} else if n := len(g.hangs.unproven); n > 0 {
		// The last unproven command may have kept a lock.
		k.isOnTrial = true
		k.suspect = g.hangs.unproven[n-1]

		suspect := g.kinds[k.suspect.form]
		suspect.strikes = append(suspect.strikes, k.suspect)
		suspect.resumesAt = max(suspect.resumesAt, g.logs+pauseUnit)
		return
	}

	k.resumesAt = never
	g.hangs.hangingKinds++

	// In some machines, most kinds wait for the server. Ever longer pauses leave the time to the kinds that are known
	// to work.
	g.hangs.resumesAt = g.logs + pauseUnit*(g.hangs.hangingKinds-toleratedHangingKinds)
}
