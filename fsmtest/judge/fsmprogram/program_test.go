package fsmprogram_test

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

func TestKindsOf(t *testing.T) {
	command, members := protocol.Entry{Data: []byte("put")}, protocol.Entry{Members: []byte("{}")}
	for name, c := range map[string]struct {
		entry          protocol.Entry
		kindOf         func([]byte) int
		reported, want []int
	}{
		"as the binary reports":       {entry: command, reported: []int{1}, want: []int{1}},
		"a branch of the other guess": {entry: command, reported: []int{0, 2}, want: []int{0}},
		"by the data":                 {entry: command, kindOf: func([]byte) int { return 0 }, want: []int{0}},
		"unknown data":                {entry: command, kindOf: func([]byte) int { return -1 }, reported: []int{1}},
		"a change of members":         {entry: members, reported: []int{1}},
	} {
		p := fsmprogram.Program{Kinds: []string{"put", "delete"}, KindOf: c.kindOf}
		if got := p.KindsOf(c.entry, c.reported); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
