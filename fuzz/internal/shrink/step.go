package shrink

import (
	"bytes"
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// simplifySteps simplifies everything in a step but its argument: it removes injected faults, lowers repetitions and
// waits, and uses fewer callers.
func (s *shrinker) simplifySteps() {
	for i := 0; i < len(s.steps); i++ {
		edit := func(do func(*sequence.Step)) bool {
			return i < len(s.steps) && s.tryEdit(func(steps []sequence.Step) { do(&steps[i]) })
		}

		// Remove the injected trap and full queue, or else let the queue be full from the first call.
		edit(func(st *sequence.Step) { st.Trap = false })
		edit(func(st *sequence.Step) { st.Full = 0 })
		edit(func(st *sequence.Step) { st.Full = min(st.Full, 1) })
		s.simplifyEnvironment(i, edit)
		if i >= len(s.steps) {
			break
		}

		switch st := s.steps[i]; {
		case st.Times > 0 && !edit(func(st *sequence.Step) { st.Times = 0 }):
			bisect(int64(st.Times), func(n int64) bool {
				return n > 0 && edit(func(st *sequence.Step) { st.Times = int(n) })
			})
		case st.Action == sequence.Wait && i > 0 && s.steps[i-1].Action == sequence.Wait && s.joinWaits(i):
			i -= 2 // continue with the joined wait
		case st.Action == sequence.Wait:
			// Take the shortest of the usual waits that still fails.
			for _, wait := range value.Waits {
				if int64(wait) >= st.Number || edit(func(st *sequence.Step) { st.Number = int64(wait) }) {
					break
				}
			}
		case st.Action == sequence.Drop:
			edit(func(st *sequence.Step) { st.Action = sequence.Reject })
		case st.Number != 0: // the random seed of a call to the management canister
			edit(func(st *sequence.Step) { st.Number = 0 })
		}
	}
	s.simplifyCallers()
}

// joinWaits tries to replace steps i-1 and i by a single wait.
func (s *shrinker) joinWaits(i int) bool {
	joined := s.steps[i]
	joined.Number = min(joined.Number, runner.LastTime/2) + min(s.steps[i-1].Number, runner.LastTime/2)
	return s.try(slices.Concat(s.steps[:i-1], []sequence.Step{joined}, s.steps[i+1:]))
}

// bisect searches for the smallest number below n for which try succeeds. It assumes that try also succeeds for all
// larger numbers.
func bisect(n int64, try func(int64) bool) {
	for low := int64(0); low < n; {
		if middle := low + (n-low)/2; try(middle) {
			n = middle
		} else {
			low = middle + 1
		}
	}
}

// simplifyCallers tries to replace each user, as a caller and in arguments, by one of the first three users. It keeps
// a replacement if the sequence still fails.
func (s *shrinker) simplifyCallers() {
	users := s.target.Users
	for i, from := range users {
		for _, to := range users[:min(i, 3)] {
			old := value.EncodePrincipal(from.Principal)
			replacement := value.EncodePrincipal(to.Principal)
			if s.tryEdit(func(steps []sequence.Step) {
				for j := range steps {
					if bytes.Equal(steps[j].Caller, from.Principal) {
						steps[j].Caller = to.Principal
					}
					if !s.isPrescribed(&steps[j]) {
						steps[j].Arg = replaceParts(steps[j].Arg, value.Principal, old, replacement)
					}
				}
			}) {
				break
			}
		}
	}

	// Then try the first user for each call by itself, which takes a run for each.
	for i := 0; i < len(s.steps) && len(s.steps) <= longSequence; i++ {
		if s.steps[i].Action == sequence.Call {
			s.tryEdit(func(steps []sequence.Step) { steps[i].Caller = users[0].Principal })
		}
	}
}

// mergeRepeatedCalls tries to replace each run of more than three equal calls by one repeated call.
func (s *shrinker) mergeRepeatedCalls() {
	var merged []sequence.Step
	for i := 0; i < len(s.steps); {
		run, end, times := s.steps[i], i, 0
		for ; end < len(s.steps) && run.Action == sequence.Call && s.steps[end].SameCall(&run); end++ {
			times += max(s.steps[end].Times, 1)
		}

		// Calls stay separate if a later step refers to one of their replies, which it could no longer tell apart.
		referred := func(st sequence.Step) bool { return sequence.IsReferred(s.steps[end:], st.Label) }
		if end > i+1 && times > 3 && !slices.ContainsFunc(s.steps[i:end], referred) {
			run.Times, i = times, end-1
		}
		merged, i = append(merged, run), i+1
	}
	if len(merged) < len(s.steps) {
		s.try(merged)
	}
}

// simplifyEnvironment tries an earlier answer to an outcall, fewer cycles, the first payer, and an older created
// canister in step i. edit tries one change of that step.
func (s *shrinker) simplifyEnvironment(i int, edit func(func(*sequence.Step)) bool) {
	if i >= len(s.steps) {
		return
	}
	old := s.steps[i]
	for n := 0; n < old.Answer && !edit(func(st *sequence.Step) { st.Answer = n }); n++ {
	}
	if old.Cycles > 0 {
		edit(func(st *sequence.Step) { st.Caller = sequence.Outsider })
		simplifyInteger(new(big.Int).SetUint64(old.Cycles), func(n *big.Int) bool {
			return edit(func(st *sequence.Step) { st.Cycles = n.Uint64() })
		})
	}

	// The rest is only for a call to a canister that was created during the sequence. Try its predecessors.
	if old.Action != sequence.Call || s.target.App(old.Canister) != nil {
		return
	}
	principal, _ := canister.ParsePrincipal(old.Canister) // a created canister is named after its principal
	id, _ := canister.CanisterOf(principal)
	for older := id - min(id, 2*runner.CalledCopies); older < id; older++ {
		if edit(func(st *sequence.Step) { st.Canister = canister.PrincipalText(canister.Principal(older)) }) {
			return
		}
	}

	// Remove an earlier call, in case that created a canister. The called canister then has the next lower ID.
	for j := min(i, longSequence) - 1; j >= 0 && id > 0 && i < len(s.steps); j-- {
		shorter := slices.Concat(s.steps[:j], s.steps[j+1:])
		shorter[i-1].Canister = canister.PrincipalText(canister.Principal(id - 1))
		if s.steps[j].Action == sequence.Call && s.try(shorter) {
			return
		}
	}
}
