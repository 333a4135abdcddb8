package telemetry

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Limits of the log buffer, which `cluster logs` reads.
const (
	maxLogLines = 10_000
	maxLogBytes = 4 << 20
	maxLogText  = 16 << 10
	MaxLogWait  = 20 * time.Second
)

// LogBuffer holds a node's most recent log lines.
type LogBuffer struct {
	// mu guards the fields below.
	mu    sync.Mutex
	lines []wire.LogLine
	bytes int
	last  uint64
	// changed is closed with the next line.
	changed chan struct{}
}

// NewLogBuffer returns an empty buffer.
func NewLogBuffer() *LogBuffer { return &LogBuffer{changed: make(chan struct{})} }

// Add appends a line, truncating its text and evicting old lines as needed.
func (b *LogBuffer) Add(l wire.LogLine) {
	l.Text = systemapi.CleanText(l.Text, maxLogText)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last++
	l.Number = b.last
	b.lines = append(b.lines, l)
	b.bytes += len(l.Text)
	drop := 0
	for len(b.lines)-drop > maxLogLines || b.bytes > maxLogBytes {
		b.bytes -= len(b.lines[drop].Text)
		b.lines[drop].Text = ""
		drop++
	}
	b.lines = b.lines[drop:]
	close(b.changed)
	b.changed = make(chan struct{})
}

// From returns the buffered lines from the given line number on, and a channel that is closed when another is added. A
// number beyond the next line's must predate a restart, and selects all lines.
func (b *LogBuffer) From(number uint64) (report wire.LogReport, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	report.Next, report.Lines = b.last+1, []wire.LogLine{}
	first := b.last + 1 - uint64(len(b.lines))
	if number > b.last+1 { // the number is from before a restart
		number = first
	}
	if number < first {
		report.Lost, number = first-max(number, 1), first
	}
	return wire.LogReport{
		Next:  report.Next,
		Lost:  report.Lost,
		Lines: append(report.Lines, b.lines[number-first:]...),
	}, b.changed
}

type roundTimeKey struct{}

// WithRoundTime returns the context for a record that a round logs. It sets the line's RoundTime.
func WithRoundTime(roundTime int64) context.Context {
	return context.WithValue(context.Background(), roundTimeKey{}, roundTime)
}

// teeHandler also copies records of level Info and above to a LogBuffer.
type teeHandler struct {
	slog.Handler
	buffer *LogBuffer
	text   *attributes
	// write is the slog.Handler that formats a record's attributes. It writes to text, the scratch buffer.
	write slog.Handler
}

// attributes is the scratch buffer for formatting a record's attributes.
type attributes struct {
	mu sync.Mutex
	bytes.Buffer
}

// Tee returns a logger that writes to the given logger, and copies records of level Info and above to b.
func (b *LogBuffer) Tee(to *slog.Logger) *slog.Logger {
	text := &attributes{}
	known := func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && (a.Key == slog.TimeKey || a.Key == slog.LevelKey || a.Key == slog.MessageKey ||
			a.Key == "node") {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(&teeHandler{to.Handler(), b, text,
		slog.NewTextHandler(text, &slog.HandlerOptions{ReplaceAttr: known})})
}

// Enabled implements slog.Handler.
func (n *teeHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || n.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (n *teeHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo {
		n.text.mu.Lock()
		n.text.Reset()
		err := n.write.Handle(ctx, r)
		text := strings.TrimSpace(r.Message + " " + n.text.String())
		n.text.mu.Unlock()
		if err != nil {
			return err
		}
		if r.Level >= slog.LevelWarn {
			advice := hostlimit.Advice(text)
			text, r.Message = text+advice, r.Message+advice
		}
		roundTime, _ := ctx.Value(roundTimeKey{}).(int64)
		n.buffer.Add(wire.LogLine{Time: r.Time, RoundTime: roundTime, Level: r.Level.String(), Text: text})
	}
	if !n.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return n.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (n *teeHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &teeHandler{n.Handler.WithAttrs(attrs), n.buffer, n.text, n.write.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (n *teeHandler) WithGroup(name string) slog.Handler {
	return &teeHandler{n.Handler.WithGroup(name), n.buffer, n.text, n.write.WithGroup(name)}
}
