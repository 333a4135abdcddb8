package ctl

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node"
)

func TestColumnsOfATerminal(t *testing.T) {
	const common = "REPLICA ADDRESS STATE ROLE TERM ROUND LAG ROOT CHECKPOINT"
	for _, c := range []struct {
		onTerminal    bool
		version, want string
	}{
		{version: "0.11.0", want: common + " TRACKER VOTE PROGRESS PROGRAM"},
		{onTerminal: true, version: "0.11.0", want: common + " VOTE PROGRESS"},
		{onTerminal: true, version: "0.10.0", want: common + " VOTE PROGRESS LOCKSTEP"},
	} {
		s := clusterStatus{{ID: "n1", Status: &node.StatusReport{Program: "0.11.0"}}, {ID: "n2"},
			{ID: "n3", Status: &node.StatusReport{Program: c.version}}}
		var out strings.Builder
		if err := s.printTable(&out, c.onTerminal); err != nil {
			t.Fatal(err)
		}
		header, _, _ := strings.Cut(out.String(), "\n")
		if got := strings.Join(strings.Fields(header), " "); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
