package check

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

func TestInstallOfACheckpointWithCorruptSupersededPages(t *testing.T) {
	const used, superseded = "bit flipped at 1", "bit flipped at 2" + history.InSupersededPages
	for _, tc := range []struct {
		corruptions []string
		violates    bool
	}{
		{corruptions: []string{used}, violates: true},
		{corruptions: []string{superseded}},
		{corruptions: []string{used, superseded}, violates: true},
		{corruptions: []string{superseded, used}, violates: true},
	} {
		c := startCorruption(nil)
		for _, text := range tc.corruptions {
			c.observe(&history.Event{Kind: history.Damaged, Node: 1, Index: 9, Text: text})
		}
		c.observe(&history.Event{Kind: history.InstallSent, Node: 1, Peer: 2, Index: 9, Sequence: 1})
		c.observe(&history.Event{Kind: history.InstallBegin, Node: 2, Peer: 1, Index: 9, Sequence: 1})
		if v := c.observe(&history.Event{Kind: history.Installed, Node: 2, Index: 9}); (v != nil) != tc.violates {
			t.Errorf("%q: got the violation %v", tc.corruptions, v)
		}
	}
}
