package fsmgen

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
)

// A hang costs up to many seconds, so the kind of command that causes one is dropped. That need not be the kind that
// hangs: an earlier command may have returned without releasing a lock. So if a hang follows an outcome that is not
// known to be harmless, the earlier kind gets a strike, and the hanging kind a trial: it is sent only after harmless
// outcomes. If it hangs then too, it is dropped, and the strike is taken back. A kind thus costs about two hangs.
// A strike also ends when its outcome proves harmless, since a kind may hang for only some arguments.

const (
	// maxStrikes is the number of strikes at which a kind is dropped.
	maxStrikes = 2
	// freeHangs is the number of hanging kinds that do not delay the kinds without a success.
	freeHangs = 3
	// maxHangs is the number of hangs after which only kinds with a success are sent. Each of those allows two more.
	maxHangs = 8
)

// suspicion holds the evidence that a kind of command causes hangs.
type suspicion struct {
	// strikes has the kind's outcomes that a hang has followed, and that are not known to be harmless.
	strikes []outcome
	// isOnTrial is set from a hang until the kind's next success. suspect is then the outcome before that hang.
	isOnTrial bool
	suspect   outcome
}

// outcome identifies a command's path through Apply, by its result and the number of blocks that it has run.
type outcome struct {
	form   int
	effect fsmprogram.Effect
	depth  int
}

// hangs holds the evidence on the causes of hangs.
type hangs struct {
	// count is the number of kinds that have hung by themselves. Kinds without a success pause until generator.logs
	// has reached resumesAt.
	count, resumesAt int
	// total counts all hangs, and working the kinds that have succeeded.
	total, working int
	// harmless has the outcomes after which a command has succeeded in the same log.
	harmless map[outcome]bool
	// unproven has the other outcomes of the current log's generated commands.
	unproven []outcome
}

// areTooMany reports whether the hangs leave no time for further kinds.
func (h *hangs) areTooMany() bool { return h.total >= maxHangs+2*h.working }

// noteOutcome updates the evidence after a command.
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

// attributeHang handles a hang at a command of the kind k.
func (g *generator) attributeHang(k *kind) {
	g.hangs.total++
	if k.isOnTrial {
		suspect := g.kinds[k.suspect.form]
		if i := slices.Index(suspect.strikes, k.suspect); i >= 0 {
			suspect.strikes = slices.Delete(suspect.strikes, i, i+1)
		}
		k.isOnTrial = false
	} else if n := len(g.hangs.unproven); n > 0 {
		k.isOnTrial = true
		k.suspect = g.hangs.unproven[n-1]

		suspect := g.kinds[k.suspect.form]
		suspect.strikes = append(suspect.strikes, k.suspect)
		suspect.resumesAt = max(suspect.resumesAt, g.logs+longPause)
		return
	}

	k.resumesAt = never
	g.hangs.count++

	// Most kinds may wait for the server. Ever longer pauses leave the time to those that are known to work.
	g.hangs.resumesAt = g.logs + longPause*(g.hangs.count-freeHangs)
}
