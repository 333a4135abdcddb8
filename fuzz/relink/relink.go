package relink

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
)

// Literal is a text or a decimal integer in an argument.
type Literal struct {
	Field, Text string
	// MayCount allows guesses about the number at its end.
	MayCount bool
}

// Reply has the texts and decimal integers of a successful reply, by their paths.
type Reply map[string]string

// Step is a call, or else zero. Kind identifies its method, and Calls counts its repetitions.
type Step struct {
	Kind     string
	Calls    int
	Literals []Literal
	Reply    Reply
}

// Edit returns new texts for a step, by their positions in Literals. replyOf returns the candidate's reply to a step
// between the removed ones and this one. Steps keep their positions from before the removal.
type Edit func(step int, replyOf func(step int) Reply) map[int]string

// Sequence is the shortest sequence that has failed so far.
type Sequence interface {
	Steps() []Step
	// Try reports whether the failure stays after a removal, if the later steps are edited in order. That candidate
	// then replaces the sequence.
	Try(Removal, Edit) bool
}

// Removal takes out the steps in [From, To). If Left is not 0, that is one step, which stays with so many calls.
type Removal struct {
	From, To, Left int
	// by is the amount by which later numbers fall, or 0 if literals follow their sources.
	by int
}

// maxMisses limits the futile candidates in a row, and maxSubsets the subsets of literals that one removal tries.
const maxMisses, maxSubsets = 256, 16

type shrinker struct {
	sequence Sequence
	steps    []Step
	// sources has the replies that may have issued a text, oldest first.
	sources map[string][]source
	misses  int
}

type source struct {
	step int
	path string
}

// Shrink removes steps, and reports whether there were any. A second call may remove more.
func Shrink(sequence Sequence) (shrunk bool) {
	s := &shrinker{sequence: sequence}
	s.read()

	// The last step is the one that fails, so it stays.
	for from, to := range ddmin.Ranges(len(s.steps)/2, func() int { return len(s.steps) - 1 }) {
		startsPass := to == len(s.steps)-1
		if s.misses >= maxMisses || (startsPass && !s.mayChange(Removal{})) {
			break
		}
		shrunk = s.remove(Removal{From: from, To: to}) || shrunk
	}

	// Without a reply, the guess is that a call takes one ID or two.
	for ids := 1; ids <= 2; ids++ {
		s.misses = 0
		for i := len(s.steps) - 2; i >= 0; i = min(i, len(s.steps)-1) - 1 {
			for calls := (s.steps[i].Calls + 1) / 2; calls > 0 && i < len(s.steps)-1 && s.misses < maxMisses; {
				r := Removal{From: i, To: i + 1, Left: s.steps[i].Calls - calls, by: ids * calls}
				removed := r.Left >= 0 && s.mayChange(r) && s.remove(r)
				shrunk = shrunk || removed
				if !removed || r.Left == 0 {
					calls /= 2
				}
			}
		}
	}
	return shrunk
}

// read gets the steps, and finds the sources. Separate counters give equal numbers, so a number has one for each path
// in each kind of reply.
func (s *shrinker) read() {
	s.steps = s.sequence.Steps()
	s.sources = map[string][]source{}
	for i, step := range s.steps {
		for _, path := range slices.Sorted(maps.Keys(step.Reply)) {
			text := step.Reply[path]
			isEcho := !isNumber(text) &&
				slices.ContainsFunc(step.Literals, func(l Literal) bool { return l.Text == text })
			isKnown := slices.ContainsFunc(s.sources[text], func(old source) bool {
				return !isNumber(text) || old.path == path && s.steps[old.step].Kind == step.Kind
			})
			if !isEcho && !isKnown && text != "" && text != "0" {
				s.sources[text] = append(s.sources[text], source{i, path})
			}
		}
	}
}

// remove first changes all literals that it can. Some may be amounts, or IDs from another counter, so it then tries
// each group of them alone, and then other subsets.
func (s *shrinker) remove(r Removal) bool {
	var groups []string
	try := func(subset int) bool { // a bit for each group, which the first run finds
		s.misses++
		return s.sequence.Try(r, func(step int, replyOf func(int) Reply) map[int]string {
			changes := map[int]string{}
			for n, l := range s.steps[step].Literals {
				text, group := s.changed(r, step, l, replyOf)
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
	if r.To-r.From > 1 { // smaller ranges are a better use of the runs
		groups = nil
	}
	if one := slices.Index(groups, "1"); one >= 0 && len(groups) > 2 && !fails { // a first ID, or the least amount
		fails = try(^(1 << one))
	}
	for i := len(groups) - 1; i >= max(0, len(groups)-maxSubsets) && len(groups) > 1 && !fails; i-- {
		fails = try(1 << i)
	}
	for kept := 1; kept < min(maxSubsets, 1<<len(groups)-1) && len(groups) > 2 && !fails; kept++ {
		fails = try(^kept)
	}
	if fails {
		s.misses = 0
		s.read()
	}
	return fails
}

// mayChange reports whether a removal concerns any later literal.
func (s *shrinker) mayChange(r Removal) (may bool) {
	for step := r.To; step < len(s.steps) && !may; step++ {
		for _, l := range s.steps[step].Literals {
			text, _ := s.changed(r, step, l, func(int) Reply {
				may = true
				return nil
			})
			may = may || text != l.Text
		}
	}
	return may
}

// changed returns the text of a literal after a removal. If the change is in doubt, it also names its group.
func (s *shrinker) changed(r Removal, step int, l Literal, replyOf func(int) Reply) (text, group string) {
	for _, from := range s.sources[l.Text] {
		if from.step < r.To || from.step >= step || r.by > 0 {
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

	prefix := strings.TrimRight(l.Text, digits)
	n, err := strconv.Atoi(l.Text[len(prefix):])
	mayCount := l.MayCount && err == nil && (prefix == "" || prefix != "-" && s.sources[l.Text] == nil)
	if !mayCount || r.by == 0 || n < r.by {
		return l.Text, ""
	}
	if l.Text[len(prefix)] == '0' { // as in "inv-010"
		return fmt.Sprintf("%s%0*d", prefix, len(l.Text)-len(prefix), n-r.by), l.Text
	}
	return prefix + strconv.Itoa(n-r.by), l.Text
}

const digits = "0123456789"

func isNumber(text string) bool { return strings.Trim(text, digits) == "" }
