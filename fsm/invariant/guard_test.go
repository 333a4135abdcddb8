package invariant

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister"
)

// The tests of package fsm run guards on modules, and those of package appproperty have the kinds of answers.

func answering(o canister.Outcome) canister.QueryFunc {
	return func(canister.Message) (canister.Outcome, error) { return o, nil }
}

var holds = canister.Outcome{Status: canister.Replied, Reply: []byte{1}}

func TestTheOldVersionIsAskedOnlyAboutFalseInvariants(t *testing.T) {
	errHost := errors.New("the host has failed")
	failing := func(canister.Message) (canister.Outcome, error) { return canister.Outcome{}, errHost }

	g := &Guard{Names: []string{"a"}}
	if accepted, err := g.Accepts(failing, answering(holds)); !accepted || err != nil {
		t.Errorf("a true invariant: %t, %v", accepted, err)
	}
	g = &Guard{Names: []string{"a"}}
	if _, err := g.Accepts(failing, answering(canister.Outcome{Status: canister.Trapped})); !errors.Is(err, errHost) {
		t.Errorf("a false invariant: %v", err)
	}
}

func TestTextsAreBoundedLines(t *testing.T) {
	g := new(Guard)
	for i := range 100 {
		g.Names = append(g.Names, fmt.Sprint("invariant_", i))
	}
	wordy := canister.Outcome{Status: canister.Rejected, Text: strings.Repeat("€\n", 10_000)}
	if accepted, err := g.Accepts(answering(holds), answering(wordy)); accepted || err != nil {
		t.Fatalf("got %t, %v", accepted, err)
	}

	text := g.Text()
	if !IsRefusal(text) || !utf8.ValidString(text) || len(text) > 16<<10 {
		t.Errorf("the text has %d bytes: %.200q", len(text), text)
	}
	_, lines := Lines(text, func(name string) string { return strings.Replace(name, "invariant_", "Invariant", 1) })
	if len(lines) != maxLines+1 || !strings.HasPrefix(lines[1], "Invariant1 held before, and afterwards it failed: € €") {
		t.Errorf("got %d lines: %.80q", len(lines), lines)
	}
	if !slices.Contains(lines, "and 80 more") {
		t.Errorf("the last line is %q", lines[len(lines)-1])
	}
}
