package fsm

import (
	"strings"
	"testing"
)

func TestRecentAnswersCountTheirRejects(t *testing.T) {
	p := pendingTable{recent: map[Ref]Answer{}}
	long := Answer{Status: StatusRejected, Text: strings.Repeat("x", 1<<20)}
	want := maxRecentBytes / len(long.Text)
	for round := range RoundNumber(2 * want) {
		p.keep(Ref{Round: round}, long)
	}
	if len(p.recent) != want {
		t.Errorf("%d answers are retained, want %d", len(p.recent), want)
	}
}
