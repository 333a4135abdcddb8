package relink

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
)

// Literal is a string or a decimal integer in the argument of a step.
type Literal struct {
	// Field identifies the literal's position in the argument.
	Field string
	Text  string
	// MayBeCounter is set if the number at the end of Text may come from a counter, so that a guess may lower it.
	MayBeCounter bool
}

// Reply maps each path in a successful reply to the string or decimal integer at that path.
type Reply map[string]string

// Step describes one step of a Sequence. A step that is not a call has the zero value.
type Step struct {
	// Kind identifies the called method.
	Kind string
	// Calls is the number of times that the step makes its call.
	Calls    int
	Literals []Literal
	Reply    Reply
}

// Edit returns the new texts of a step's literals, keyed by their indexes in Step.Literals. replyOf returns the reply
// that a step got in the candidate; Edit only asks for steps between the removal and the edited step. All step numbers
// are those from before the removal.
type Edit func(step int, replyOf func(step int) Reply) map[int]string

// Sequence is the caller's shortest failing sequence so far.
type Sequence interface {
	Steps() []Step
	// Try runs the candidate that results from the removal, and calls Edit for each later step, in order. It reports
	// whether the candidate still fails. If so, the candidate replaces the sequence.
	Try(Removal, Edit) bool
}

// Removal describes the steps or repetitions that a candidate leaves out.
type Removal struct {
	// From and To are the bounds of the removed steps: [From, To).
	From, To int
	// RemainingCalls, if it is not 0, keeps the step From with that many calls. The range then has only this step.
	RemainingCalls int
	// decrement is the guessed amount by which later numbers fall. If it is 0, literals follow their sources instead.
	decrement int
}

const (
	// maxMisses limits the consecutive candidates that do not fail.
	maxMisses = 256
	// maxSubsets limits the subsets of literals that each stage of tryRemoval tries.
	maxSubsets = 16
)

// shrinker holds the state of one call of Shrink.
type shrinker struct {
	sequence Sequence
	// steps caches sequence.Steps.
	steps []Step
	// sources maps a text to the replies that may have issued it, oldest first.
	sources map[string][]source
	// misses counts the candidates since the last successful removal.
	misses int
}

// source locates a value in the reply of a step.
type source struct {
	step int
	path string
}

// Shrink removes steps from the sequence, and reports whether it removed any. A second call may remove more.
func Shrink(sequence Sequence) (shrunk bool) {
	s := &shrinker{sequence: sequence}
	s.loadSteps()

	// First remove ranges of steps, and let linked literals follow their sources. The last step is the one that fails,
	// so it stays. The empty Removal tests whether any literal is linked at all.
	for from, to := range ddmin.Ranges(len(s.steps)/2, func() int { return len(s.steps) - 1 }) {
		startsPass := to == len(s.steps)-1
		if s.misses >= maxMisses || (startsPass && !s.affectsLiterals(Removal{})) {
			break
		}
		shrunk = s.tryRemoval(Removal{From: from, To: to}) || shrunk
	}

	// Then guess, since no reply may show the counter: assume that each call takes one ID, and then two. A repeated
	// step loses about half of its calls at a time, and fewer after each miss.
	for ids := 1; ids <= 2; ids++ {
		s.misses = 0
		for i := len(s.steps) - 2; i >= 0; i = min(i, len(s.steps)-1) - 1 {
			for calls := (s.steps[i].Calls + 1) / 2; calls > 0 && i < len(s.steps)-1 && s.misses < maxMisses; {
				r := Removal{From: i, To: i + 1, RemainingCalls: s.steps[i].Calls - calls, decrement: ids * calls}
				removed := r.RemainingCalls >= 0 && s.affectsLiterals(r) && s.tryRemoval(r)
				shrunk = shrunk || removed
				if !removed || r.RemainingCalls == 0 {
					calls /= 2
				}
			}
		}
	}
	return shrunk
}

// loadSteps reads the steps of the sequence, and indexes the values in their replies as sources.
func (s *shrinker) loadSteps() {
	s.steps = s.sequence.Steps()
	s.sources = map[string][]source{}
	for i, step := range s.steps {
		for _, path := range slices.Sorted(maps.Keys(step.Reply)) {
			text := step.Reply[path]

			// A reply that only repeats a string of its own argument has not issued that string.
			isEcho := !isNumber(text) &&
				slices.ContainsFunc(step.Literals, func(l Literal) bool { return l.Text == text })

			// A string has one source, the first. Separate counters give equal numbers, so a number has a source for
			// each path in each kind of reply.
			isKnown := slices.ContainsFunc(s.sources[text], func(old source) bool {
				return !isNumber(text) || old.path == path && s.steps[old.step].Kind == step.Kind
			})
			if !isEcho && !isKnown && text != "" && text != "0" {
				s.sources[text] = append(s.sources[text], source{i, path})
			}
		}
	}
}

// tryRemoval tries a removal with different edits of the later literals, and reports whether the failure stays.
//
// It first changes every literal that it can. But some numbers may be amounts, or IDs from another counter. Such
// uncertain changes form groups (see newText), and the later candidates change only a subset of the groups.
func (s *shrinker) tryRemoval(r Removal) bool {
	var groups []string
	// subset has a bit for each element of groups. The first run, with all bits set, discovers the groups.
	try := func(subset int) bool {
		s.misses++
		return s.sequence.Try(r, func(step int, replyOf func(int) Reply) map[int]string {
			changes := map[int]string{}
			for n, l := range s.steps[step].Literals {
				text, group := s.newText(r, step, l, replyOf)
				if group != "" && !slices.Contains(groups, group) {
					groups = append(groups, group)
				}
				if text != l.Text && (group == "" || subset>>slices.Index(groups, group)&1 == 1) {
					changes[n] = text
				}
			}
			return changes
		})
	}

	fails := try(-1)
	if r.To-r.From > 1 { // try no subsets: smaller ranges are a better use of the runs
		groups = nil
	}

	// A 1 is often a first ID or the least valid amount, and must stay.
	if one := slices.Index(groups, "1"); one >= 0 && len(groups) > 2 && !fails {
		fails = try(^(1 << one))
	}

	// Change each group alone, and then all groups but a few.
	for i := len(groups) - 1; i >= max(0, len(groups)-maxSubsets) && len(groups) > 1 && !fails; i-- {
		fails = try(1 << i)
	}
	for kept := 1; kept < min(maxSubsets, 1<<len(groups)-1) && len(groups) > 2 && !fails; kept++ {
		fails = try(^kept)
	}

	if fails {
		s.misses = 0
		s.loadSteps()
	}
	return fails
}

// affectsLiterals reports whether a removal may change any later literal. It runs nothing: a literal counts as affected
// as soon as newText asks for the reply of its source.
func (s *shrinker) affectsLiterals(r Removal) (may bool) {
	for step := r.To; step < len(s.steps) && !may; step++ {
		for _, l := range s.steps[step].Literals {
			text, _ := s.newText(r, step, l, func(int) Reply {
				may = true
				return nil
			})
			may = may || text != l.Text
		}
	}
	return may
}

// newText returns the text of a step's literal after a removal. If the change is uncertain, it also returns the name of
// a group of literals that change together: the method and field for a linked number, and the old text for a guess.
func (s *shrinker) newText(r Removal, step int, l Literal, replyOf func(int) Reply) (text, group string) {
	// Follow the first source after the removal whose value differs in the candidate.
	for _, from := range s.sources[l.Text] {
		if from.step < r.To || from.step >= step || r.decrement > 0 {
			continue
		}
		switch now := replyOf(from.step)[from.path]; {
		case now == "" || now == l.Text:
		case isNumber(l.Text):
			return now, s.steps[step].Kind + " " + l.Field
		default:
			return now, ""
		}
	}

	// Otherwise lower the number at the end of the text, as in "12" or "order-12". That excludes negative numbers, and
	// a text with a prefix if it has a source.
	prefix := strings.TrimRight(l.Text, digits)
	n, err := strconv.Atoi(l.Text[len(prefix):])
	mayCount := l.MayBeCounter && err == nil && (prefix == "" || (prefix != "-" && s.sources[l.Text] == nil))
	if !mayCount || r.decrement == 0 || n < r.decrement {
		return l.Text, ""
	}
	if l.Text[len(prefix)] == '0' { // as in "inv-010"
		return fmt.Sprintf("%s%0*d", prefix, len(l.Text)-len(prefix), n-r.decrement), l.Text
	}
	return prefix + strconv.Itoa(n-r.decrement), l.Text
}

const digits = "0123456789"

func isNumber(text string) bool { return strings.Trim(text, digits) == "" }
