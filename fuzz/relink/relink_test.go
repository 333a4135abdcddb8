package relink

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// shop is a Sequence of commands that consist of words. "user" and "order" take an ID from a counter of their own. It
// fails if its last command is bug, with the newest IDs in place of USER and ORDER.
type shop struct {
	format, bug     string
	replies, counts bool
	steps           []Step
	tries           int
}

func (s *shop) Steps() []Step { return s.steps }

func (s *shop) Try(r Removal, edit Edit) bool {
	s.tries++
	steps, counters, ids := slices.Clone(s.steps), map[string]int{}, map[string]string{}
	for i := range steps {
		step := &steps[i]
		if i >= r.To {
			step.Literals = slices.Clone(step.Literals)
			for n, text := range edit(i, func(j int) Reply { return steps[j].Reply }) {
				step.Literals[n].Text = text
			}
		}
		if (i < r.From || i >= r.To) && len(step.Literals) == 0 {
			counters[step.Kind]++
			ids[step.Kind] = fmt.Sprintf(s.format, counters[step.Kind])
		}
		if s.replies {
			step.Reply = Reply{"id": ids[step.Kind]}
		}
	}

	if textOf(steps[len(steps)-1:]) != strings.NewReplacer("USER", ids["user"], "ORDER", ids["order"]).Replace(s.bug) {
		return false
	}
	s.steps = slices.Delete(steps, r.From, r.To)
	return true
}

func (s *shop) begin(t *testing.T, commands string) {
	for command := range strings.SplitSeq(commands, "; ") {
		words := strings.Fields(command)
		step := Step{Kind: words[0], Calls: 1}
		for n, word := range words[1:] {
			step.Literals = append(step.Literals, Literal{Field: fmt.Sprint(n), Text: word, MayBeCounter: s.counts})
		}
		s.steps = append(s.steps, step)
	}
	if !s.Try(Removal{}, func(int, func(int) Reply) map[int]string { return nil }) {
		t.Fatal("the given commands do not fail")
	}
	s.tries = 0
}

func textOf(steps []Step) string {
	var commands []string
	for _, step := range steps {
		for _, l := range step.Literals {
			step.Kind += " " + l.Text
		}
		commands = append(commands, step.Kind)
	}
	return strings.Join(commands, "; ")
}

func TestShrink(t *testing.T) {
	for _, c := range []struct {
		name       string
		shop       shop
		last, want string
	}{
		{name: "texts", shop: shop{format: "<%x>", bug: "pay USER", replies: true},
			last: "pay <c>", want: "pay <1>"},
		{name: "equal IDs and amounts", shop: shop{format: "%d", bug: "pay USER ORDER 12 ORDER", replies: true},
			last: "pay 12 12 12 12", want: "pay 1 1 12 1"},
		{name: "no replies", shop: shop{format: "%d", bug: "pay 1 ORDER 50", counts: true},
			last: "pay 1 12 50", want: "pay 1 1 50"},
		{name: "leading zeros", shop: shop{format: "o-%03d", bug: "pay ORDER", counts: true},
			last: "pay o-012", want: "pay o-001"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &c.shop
			s.begin(t, strings.Repeat("user; order; ", 12)+c.last)
			for Shrink(s) {
			}
			if textOf(s.steps[len(s.steps)-1:]) != c.want {
				t.Errorf("got %s, want it to end in %s", textOf(s.steps), c.want)
			}
		})
	}
}

func TestUnlinkedLiteralsCostNoRun(t *testing.T) {
	s := &shop{format: "%d", bug: "pay k2 50", replies: true}
	s.begin(t, "user; user; order; pay k2 50")
	if Shrink(s) || s.tries > 0 {
		t.Errorf("tried %d candidates", s.tries)
	}
}
