package fsmgen

import "github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"

// A hang costs up to many seconds, so the kind of command that causes one is dropped. That need not be the kind that
// hangs: an earlier command may have returned without releasing a lock. So if a hang follows an outcome that is not
// known to be harmless, the earlier kind gets a strike, and the hanging kind a trial: it is sent only after harmless
// outcomes. If it hangs then too, it is dropped, and the strike is taken back. A kind thus costs about two hangs.

const (
	// maxStrikes is the number of strikes at which a kind is dropped.
	maxStrikes = 2
	// freeHangs is the number of hanging kinds that do not delay the kinds without a success.
	freeHangs = 3
)

// suspicion is the part of a kind in the hangs so far.
type suspicion struct {
	strikes int
	// isOnTrial is set until its next success, and suspect is then the form that has got the strike.
	isOnTrial bool
	suspect   int
}

// outcome identifies the way on which a command has returned.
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
	// harmless has the outcomes after which a command has succeeded in the same log.
	harmless map[outcome]bool
	// unproven has the other outcomes of the current log's generated commands.
	unproven []outcome
}

func (h *hangs) observe(o outcome, isGenerated bool) {
	if o.effect == fsmprogram.Succeeded {
		for _, earlier := range h.unproven {
			h.harmless[earlier] = true
		}
		h.unproven = nil
	}
	if isGenerated && o.form >= 0 && !h.harmless[o] {
		h.unproven = append(h.unproven, o)
	}
}

// attributeHang handles a hang at a command of the kind k.
func (g *generator) attributeHang(k *kind) {
	if k.isOnTrial {
		g.kinds[k.suspect].strikes--
		k.isOnTrial = false
	} else if n := len(g.hangs.unproven); n > 0 {
		k.isOnTrial = true
		k.suspect = g.hangs.unproven[n-1].form

		suspect := g.kinds[k.suspect]
		suspect.strikes++
		suspect.resumesAt = max(suspect.resumesAt, g.logs+longPause)
		return
	}

	k.resumesAt = never
	g.hangs.count++

	// Most kinds may wait for the server. Ever longer pauses leave the time to those that are known to work.
	g.hangs.resumesAt = g.logs + longPause*(g.hangs.count-freeHangs)
}
