package telemetry

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// TestLogBufferKeepsTheNewestLines: the buffer is bounded in lines and bytes, and readers learn how much was dropped.
func TestLogBufferKeepsTheNewestLines(t *testing.T) {
	b := NewLogBuffer()
	for range maxLogLines + 5 {
		b.Add(wire.LogLine{Text: "a"})
	}
	r, _ := b.From(3)
	if len(r.Lines) != maxLogLines || r.Lines[0].Number != 6 || r.Lost != 3 || r.Next != maxLogLines+6 {
		t.Errorf("%d lines from %d on, %d lost, next %d", len(r.Lines), r.Lines[0].Number, r.Lost, r.Next)
	}
	long := strings.Repeat("ö", maxLogText)
	for range maxLogLines {
		b.Add(wire.LogLine{Text: long})
	}
	r, changed := b.From(1)
	if kept := len(r.Lines) * maxLogText; kept > maxLogBytes || kept < maxLogBytes/2 ||
		len(r.Lines[0].Text) != maxLogText {
		t.Errorf("%d lines of %d bytes are kept", len(r.Lines), len(r.Lines[0].Text))
	}
	if again, _ := b.From(r.Next); len(again.Lines) != 0 || again.Lost != 0 {
		t.Errorf("behind the last line are %d, %d lost", len(again.Lines), again.Lost)
	}
	if other, _ := b.From(1 << 40); len(other.Lines) != len(r.Lines) {
		t.Errorf("a number of an earlier process gives %d lines", len(other.Lines))
	}
	b.Add(wire.LogLine{})
	select {
	case <-changed:
	default:
		t.Error("who waits is not told of a line")
	}
}

// TestLogBufferTakesWhatTheOperatorIsNotShown: the lines are the same whatever level the node's own log has.
func TestLogBufferTakesWhatTheOperatorIsNotShown(t *testing.T) {
	b := NewLogBuffer()
	logger := b.Tee(slog.New(slog.NewTextHandler(io.Discard,
		&slog.HandlerOptions{Level: slog.LevelError}))).With("node", "n1", "part", "raft")
	logger.Info("role changed", "role", "the leader")
	logger.Debug("chatter")
	r, _ := b.From(1)
	if len(r.Lines) != 1 || r.Lines[0].Text != `role changed part=raft role="the leader"` {
		t.Errorf("%+v", r.Lines)
	}
}
