package playback

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

const (
	// minIDBytes is the least length of a text, or of a number in decimal, that may be a random ID.
	minIDBytes = 8
	// maxRepairs bounds the result of Repairs, and repairReach the calls whose replies it searches.
	maxRepairs, repairReach = 3, 32
)

// Repairs returns other arguments for a call that has failed in a rehearsal, after the calls s. A program's random IDs
// differ from those that the search saw, if a single step is left out or the program was edited. So each result has an
// ID from a recent reply in the place of one that looks like it and that no reply had. commands may be nil.
func (s Sequence) Repairs(arg []byte, commands *command.Method) (repairs [][]byte) {
	call := Step{Arg: arg}
	if form, typed := commands.Decode(arg); form != nil {
		call.form, call.Arg = form, typed
	}
	sent := slices.DeleteFunc(scalarsOf(call.Arg), func(p placed) bool { return !p.mayBeID() })
	if len(sent) == 0 {
		return nil
	}

	replied := s.repliedIDs()
	for _, id := range replied {
		isStale := func(p placed) bool { return p.resembles(id) && !slices.Contains(replied, p.scalar) }
		i := slices.IndexFunc(sent, isStale)
		if i < 0 || len(repairs) == maxRepairs {
			continue
		}

		repairs = append(repairs, call.message(rewrite(call.Arg, func(_ string, old scalar) scalar {
			if old == sent[i].scalar {
				return id
			}
			return old
		}), nil))
	}
	return repairs
}

// repliedIDs returns the scalars of the recent replies that may be IDs, the newest first.
func (s Sequence) repliedIDs() (ids []scalar) {
	for _, step := range slices.Backward(s[max(0, len(s)-repairReach):]) {
		for _, p := range scalarsOf(step.Reply) {
			if p.mayBeID() && !slices.Contains(ids, p.scalar) {
				ids = append(ids, p.scalar)
			}
		}
	}
	return ids
}

func (s scalar) mayBeID() bool {
	return len(s.text) >= minIDBytes && s.class != value.Time && s.class != value.Principal
}

// resembles reports whether two IDs may come from one generator. Random numbers differ in length.
func (s scalar) resembles(other scalar) bool {
	return s.class == other.class && (s.class == value.Integer || len(s.text) == len(other.text))
}
