package raftguard

import (
	"log/slog"
	"testing"
)

type flagMarker struct{ joining bool }

func (m *flagMarker) Joining() (bool, error) { return m.joining, nil }
func (m *flagMarker) Joined() error          { m.joining = false; return nil }
func (m *flagMarker) JoinStrictly() error    { m.joining = true; return nil }
func (m *flagMarker) String() string         { return "flag" }

// A leader can bring a new replica up to date while that still waits for a silent one's answer. It must not lose its vote at its next start.
func TestJoinAfterJoinedMarksNothing(t *testing.T) {
	marker := &flagMarker{joining: true}
	j, err := newJoiner(marker, nil, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	j.finishJoining()
	if err := j.joinStrictly(); err != nil || marker.joining {
		t.Errorf("joining: %v, error %v", marker.joining, err)
	}
}
