package offline

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

func TestDiffCountsSessions(t *testing.T) {
	difference := &replay.StateDifference{Fields: []replay.FieldDifference{
		{Name: "next session", A: "1", B: "5"},
		{Name: "session 1", B: "reply"},
		{Name: "other sessions that differ", A: "3", B: "3"},
	}}
	changed := []fieldDifference{{List: []gostate.Change{{Path: "n"}}}}
	const (
		counted = "next session: 1 | 5\nsessions that differ: 4 (--bytes shows them)\n"
		listed  = "next session: 1 | 5\nsession 1: none | reply\nother sessions that differ: 3 | 3\n"
	)

	for name, c := range map[string]struct {
		roundB     uint64
		programs   []fieldDifference
		onTerminal bool
		inBytes    bool
		want       string
	}{
		"fields of different rounds": {roundB: 2, programs: changed, want: counted},
		"on a terminal":              {roundB: 2, programs: changed, onTerminal: true},
		"one round on a terminal":    {roundB: 1, programs: changed, onTerminal: true, want: listed},
		"fields of one round":        {roundB: 1, programs: changed, want: listed},
		"no field differs":           {roundB: 2, programs: []fieldDifference{{}}, want: listed},
		"only sessions, on a terminal": {roundB: 2, onTerminal: true,
			want: strings.TrimPrefix(listed, "next session: 1 | 5\n")},
		"bytes on a terminal": {roundB: 2, onTerminal: true, inBytes: true, want: listed},
		"bytes":               {roundB: 2, want: listed},
	} {
		var out strings.Builder
		o := diffOptions{inBytes: c.inBytes}
		o.printDifference(&out, &diffResult{A: diffSide{Round: 1}, B: diffSide{Round: c.roundB},
			Difference: difference, Programs: c.programs}, c.onTerminal)
		if out.String() != c.want {
			t.Errorf("%s: got %q, want %q", name, out.String(), c.want)
		}
	}
}

func TestATerminalSaysProgram(t *testing.T) {
	const trapped = `sequence 1, used at 7, trapped in round 3: "" "`
	for onTerminal, want := range map[bool]string{
		true: "next program: 2 | 1\nsession 1: " + trapped + "panic: canister trapped: x\" | none\n" +
			"program app: only in A\n",
		false: "next canister: 2 | 1\nsession 1: " + trapped + "canister trapped: panic: canister trapped: x\" | none\n" +
			"canister app: only in A\n",
	} {
		r := &diffResult{Difference: &replay.StateDifference{
			Fields: []replay.FieldDifference{
				{Name: "next canister", A: "2", B: "1"},
				{Name: "session 1", A: trapped + `canister trapped: panic: canister trapped: x"`},
			},
			Canisters: []replay.CanisterDifference{{Name: "app", Only: "a"}},
		}}
		var out strings.Builder
		o := diffOptions{inBytes: true}
		o.printDifference(&out, r, onTerminal)
		if out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}
