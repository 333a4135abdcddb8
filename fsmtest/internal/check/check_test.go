package check

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

func scriptOf(commands ...string) (s Script) {
	for i, c := range commands {
		s.Entries = append(s.Entries, protocol.Entry{Index: uint64(i + 3), Term: 2, Data: []byte(c)})
	}
	return s
}

func TestDeclarationsAreComplete(t *testing.T) {
	names := slices.Concat(twinNames(session.InApply), twinNames(session.InSnapshots))
	for _, c := range All {
		names = append(names, c.Name)
	}

	for _, c := range All {
		for _, name := range c.Explanations() {
			if !slices.Contains(names, name) {
				t.Errorf("%s is explained by the unknown check %q", c.Name, name)
			}
		}
		if c.Other == nil {
			continue
		}
		if slices.Contains([]string{c.Name, c.Headline, c.Advice, c.Sides[0], c.Sides[1]}, "") || c.Base == nil {
			t.Errorf("%q needs a Name, a Base, a Headline, Advice and both Sides", c.Name)
		}
		if _, err := accept.Parse(string(c.Accept) + ": field // reason"); err != nil {
			t.Errorf("no directive accepts %s: %v", c.Name, err)
		}
	}
}

// A run that lacks the last capture would be compared with nothing, and pass.
func TestComparedRunsReadTheStateAtAnyPlaces(t *testing.T) {
	s := scriptOf("a", "b", "c")
	for n := range 4 * 4 * 4 {
		s.SnapshotAt, s.DelayedAt, s.LaggingAt = n%4, n/4%4, n/16
		for _, c := range All {
			if c.Other == nil || !c.Fits(s.Clamped()) {
				continue
			}
			for _, r := range []*Run{c.Base, c.Other} {
				if !slices.Contains(r.Ops(s.Clamped()), session.Op(session.CaptureEnd)) {
					t.Errorf("%s does not read the state of %+v", c.Name, s)
				}
			}
		}
	}
}

func TestPlacesMoveWithTheirEntries(t *testing.T) {
	s := scriptOf("a", "b", "c", "d", "e", "f")
	s.LaggingAt, s.SnapshotAt, s.DelayedAt = 1, 3, 5
	got := s.Without(2, 4)
	if got.LaggingAt != 1 || got.SnapshotAt != 2 || got.DelayedAt != 3 || string(got.Entries[2].Data) != "e" {
		t.Errorf("got %+v, want the places 1, 2 and 3 in a, b, e, f", got)
	}
	if string(s.Entries[2].Data) != "c" {
		t.Error("the original has changed")
	}
}
