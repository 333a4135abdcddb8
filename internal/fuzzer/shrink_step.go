package fuzzer

import (
	"bytes"
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
)

// simplifySteps removes faults, lowers counts and times, and uses fewer callers.
func (s *shrinker) simplifySteps() {
	for i := 0; i < len(s.steps); i++ {
		edit := func(do func(*step)) bool {
			return i < len(s.steps) && s.change(func(steps []step) { do(&steps[i]) })
		}
		edit(func(st *step) { st.trap = false })
		edit(func(st *step) { st.full = 0 })
		edit(func(st *step) { st.full = min(st.full, 1) })
		s.simplifyEnvironment(i, edit)
		if i >= len(s.steps) {
			break
		}
		switch st := s.steps[i]; {
		case st.times > 0 && !edit(func(st *step) { st.times = 0 }):
			bisect(int64(st.times), func(n int64) bool { return n > 0 && edit(func(st *step) { st.times = int(n) }) })
		case st.action == actWait && i > 0 && s.steps[i-1].action == actWait && s.joinWaits(i):
			i -= 2
		case st.action == actWait:
			for _, wait := range waits {
				if int64(wait) >= st.number || edit(func(st *step) { st.number = int64(wait) }) {
					break
				}
			}
		case st.action == actDrop:
			edit(func(st *step) { st.action = actReject })
		case st.number != 0:
			edit(func(st *step) { st.number = 0 })
		}
	}
	s.simplifyCallers()
}

// joinWaits tries to replace steps i-1 and i by a single wait.
func (s *shrinker) joinWaits(i int) bool {
	joined := s.steps[i]
	joined.number = min(joined.number, lastTime/2) + min(s.steps[i-1].number, lastTime/2)
	return s.try(slices.Concat(s.steps[:i-1], []step{joined}, s.steps[i+1:]))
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
	users := s.r.users
	for i, from := range users {
		for _, to := range users[:min(i, 3)] {
			old := encodePrincipal(from.bytes)
			replacement := encodePrincipal(to.bytes)
			if s.change(func(steps []step) {
				for j := range steps {
					if bytes.Equal(steps[j].caller, from.bytes) {
						steps[j].caller = to.bytes
					}
					if !s.fixed(&steps[j]) {
						steps[j].arg = replaceParts(steps[j].arg, classPrincipal, old, replacement)
					}
				}
			}) {
				break
			}
		}
	}
	for i := 0; i < len(s.steps) && len(s.steps) <= longSequence; i++ {
		if s.steps[i].action == actCall {
			s.change(func(steps []step) { steps[i].caller = users[0].bytes })
		}
	}
}

// merge tries to replace each run of more than three equal calls by one repeated call.
func (s *shrinker) merge() {
	var merged []step
	for i := 0; i < len(s.steps); {
		run, end, times := s.steps[i], i, 0
		for ; end < len(s.steps) && run.action == actCall && s.steps[end].sameCall(&run); end++ {
			times += max(s.steps[end].times, 1)
		}
		if end > i+1 && times > 3 {
			run.times, i = times, end-1
		}
		merged, i = append(merged, run), i+1
	}
	if len(merged) < len(s.steps) {
		s.try(merged)
	}
}

// simplifyEnvironment tries an earlier answer to an outcall, fewer cycles, the first payer, and an older created
// canister in step i. edit tries one change of that step.
func (s *shrinker) simplifyEnvironment(i int, edit func(func(*step)) bool) {
	if i >= len(s.steps) {
		return
	}
	old := s.steps[i]
	for n := 0; n < old.answer && !edit(func(st *step) { st.answer = n }); n++ {
	}
	if old.cycles > 0 {
		edit(func(st *step) { st.caller = outsider })
		simplifyInteger(new(big.Int).SetUint64(old.cycles), func(n *big.Int) bool {
			return edit(func(st *step) { st.cycles = n.Uint64() })
		})
	}
	if old.action != actCall || s.r.app(old.canister) != nil {
		return
	}
	principal, _ := canister.ParsePrincipal(old.canister) // a created canister is named after its principal
	id, _ := canister.CanisterOf(principal)
	for older := id - min(id, 2*calledCopies); older < id; older++ {
		if edit(func(st *step) { st.canister = canister.PrincipalText(canister.Principal(older)) }) {
			return
		}
	}
	// Without a step that created an earlier canister, this one has a lower number.
	for j := min(i, longSequence) - 1; j >= 0 && id > 0 && i < len(s.steps); j-- {
		shorter := slices.Concat(s.steps[:j], s.steps[j+1:])
		shorter[i-1].canister = canister.PrincipalText(canister.Principal(id - 1))
		if s.steps[j].action == actCall && s.try(shorter) {
			return
		}
	}
}
