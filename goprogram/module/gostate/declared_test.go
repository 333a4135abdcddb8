package gostate

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

func TestDropsApplyToTheirPackage(t *testing.T) {
	old := &Program{packages: []string{"m/ids", "m/users", "m/v1"}}
	next := &Program{packages: []string{"m/ids", "m/users", "m/v2"}}
	section := []byte(metadata.Declarations(next.packages, []string{"T.any"},
		map[string][]string{"m/users": {"T.user"}, "m/v2": {"T.own"}}))
	next.own, next.dropped = metadata.ParseDeclarations(section)
	next.droppedIn = metadata.ParseDroppedIn(section)

	for path, want := range map[string]string{"m/ids": "T.any", "m/users": "T.any T.user", "m/v1": "T.any T.own",
		"container/list": "T.any", "": "T.any T.own T.user"} {
		got := next.droppedFor(old, path)
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, want %s", path, got, want)
		}
	}
}

func TestDropOfValuesAppliesToItsVersion(t *testing.T) {
	old := &Program{stateVersion: 4}
	for name, want := range map[string]string{"T.note.values@4": "T.note", "T.note.values@3": "T.note.values@3",
		"T.note.values": "T.note.values"} {
		if got := old.withoutValuesMark(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
