package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/hostlimit"
)

// Bounds of what a node keeps of its log in memory, for cluster logs.
const (
	maxLogLines = 10_000
	maxLogBytes = 4 << 20
	maxLogText  = 16 << 10
	maxLogWait  = 20 * time.Second
)

// LogLine is a line of a node's log, or something that a canister has printed.
type LogLine struct {
	// Number counts the lines of a node's process, from 1.
	Number uint64    `json:"number"`
	Time   time.Time `json:"time"`
	// Canister is the number of the canister that has printed the text, 0 for the node itself; Name its name, if it is still there.
	Canister uint64 `json:"canister,omitempty"`
	Name     string `json:"name,omitempty"`
	Level    string `json:"level"`
	Text     string `json:"text"`
}

// LogReport is the body of /v1/logs.
type LogReport struct {
	Node string `json:"node"`
	// Leads is set for the leader, which has run everything that was acknowledged.
	Leads bool `json:"leads,omitempty"`
	// Next is the number to ask for next; Lost counts lines from the number asked for on that are not kept any more.
	Next  uint64    `json:"next"`
	Lost  uint64    `json:"lost,omitempty"`
	Lines []LogLine `json:"lines"`
}

// logbook keeps the newest lines.
type logbook struct {
	// mu guards the fields below.
	mu    sync.Mutex
	lines []LogLine
	bytes int
	last  uint64
	// changed is closed with the next line.
	changed chan struct{}
}

func newLogbook() *logbook { return &logbook{changed: make(chan struct{})} }

// add keeps a line. What canisters print may be long, and come often.
func (b *logbook) add(l LogLine) {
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

// from gives the lines from a number on, and what is closed when there are more.
func (b *logbook) from(number uint64) (report LogReport, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	report.Next, report.Lines = b.last+1, []LogLine{}
	first := b.last + 1 - uint64(len(b.lines))
	if number > b.last+1 { // of an earlier process
		number = first
	}
	if number < first {
		report.Lost, number = first-max(number, 1), first
	}
	return LogReport{Next: report.Next, Lost: report.Lost, Lines: append(report.Lines, b.lines[number-first:]...)}, b.changed
}

// logs is GET /v1/logs?from=NUMBER: with wait=TIME it is answered when there is a line, or after that time.
func (s *server) logs(w http.ResponseWriter, r *http.Request) {
	from, err := queryNumber(r, "from", numbers{absent: 1, low: 1, high: 1 << 63})
	var wait time.Duration
	if text := r.URL.Query().Get("wait"); text != "" {
		var fault error
		if wait, fault = time.ParseDuration(text); fault != nil || wait < 0 {
			err = errors.Join(err, bad("wait is %q, must be a time such as 5s", text))
		}
	}
	if err != nil {
		s.fail(w, http.StatusBadRequest, refused(err))
		return
	}
	report, changed := s.cfg.Logs.from(from)
	if len(report.Lines) == 0 && wait > 0 {
		timer := time.NewTimer(min(wait, maxLogWait))
		defer timer.Stop()
		select {
		case <-changed:
		case <-timer.C:
		case <-r.Context().Done():
		}
		report, _ = s.cfg.Logs.from(from)
	}
	rep := s.backend.Current()
	report.Node, report.Leads = s.cfg.ID, rep != nil && rep.IsLeader()
	s.nameCanisters(report.Lines)
	writeJSON(w, http.StatusOK, report)
}

// nameCanisters gives the canisters that are still there their names.
func (s *server) nameCanisters(lines []LogLine) {
	m := s.backend.Machine()
	if m == nil {
		return
	}
	names := map[uint64]string{}
	for _, c := range m.Status().Canisters {
		names[uint64(c.ID)] = c.Name
	}
	for i := range lines {
		lines[i].Name = names[lines[i].Canister]
	}
}

// Logs asks one node for the lines of its log from a number on. With wait it answers when there is one, or after that time.
func (c *Client) Logs(ctx context.Context, addr string, from uint64, wait time.Duration) (LogReport, error) {
	var out LogReport
	path := fmt.Sprintf("/v1/logs?from=%d&wait=%v", from, wait)
	return out, c.try(ctx, addr, call{method: http.MethodGet, path: path}, &out)
}

// noted is a logger's handler that keeps what is worth it in a logbook, too.
type noted struct {
	slog.Handler
	book *logbook
	text *attributes
	// write writes a record's attributes to text.
	write slog.Handler
}

// attributes is what a text handler writes, one record after the other.
type attributes struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *logbook) note(to *slog.Logger) *slog.Logger {
	text := &attributes{}
	known := func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && (a.Key == slog.TimeKey || a.Key == slog.LevelKey || a.Key == slog.MessageKey || a.Key == "node") {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(&noted{to.Handler(), b, text, slog.NewTextHandler(text, &slog.HandlerOptions{ReplaceAttr: known})})
}

// Enabled implements slog.Handler.
func (n *noted) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || n.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (n *noted) Handle(ctx context.Context, r slog.Record) error {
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
		n.book.add(LogLine{Time: r.Time, Level: r.Level.String(), Text: text})
	}
	if !n.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return n.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (n *noted) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &noted{n.Handler.WithAttrs(attrs), n.book, n.text, n.write.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (n *noted) WithGroup(name string) slog.Handler {
	return &noted{n.Handler.WithGroup(name), n.book, n.text, n.write.WithGroup(name)}
}
