package telemetry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/link"
)

// NewRaftLogger returns a logger for Raft that writes to the node's logger.
func NewRaftLogger(to *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	l.RegisterSink(&raftSink{to: to.With("part", "raft")})
	return l
}

// raftSink forwards Raft's log lines, each at a lower level, since Raft is verbose.
type raftSink struct{ to *slog.Logger }

var raftLevels = map[hclog.Level]slog.Level{
	hclog.Trace: slog.LevelDebug - 4,
	hclog.Debug: slog.LevelDebug - 2,
	hclog.Info:  slog.LevelDebug,
	hclog.Warn:  slog.LevelInfo,
	hclog.Error: slog.LevelWarn,
}

// raftKeys maps Raft's attribute keys to those of this program.
var raftKeys = map[string]string{
	"error": "err", "last-index": "index", "previous-index": "index", "latest-index": "index",
	"last-term": "term",
}

// Accept implements hclog.SinkAdapter.
func (s *raftSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	ctx := context.Background()
	to, known := raftLevels[level]

	// The checkpointer gets the error of its snapshot too, and knows whether that was optional.
	if slices.ContainsFunc(args, closedByUs) || msg == "failed to take snapshot" {
		to = slog.LevelDebug
	}
	if !known || !s.to.Enabled(ctx, to) {
		return
	}
	attrs := make([]slog.Attr, 0, len(args)/2)
	for i := 0; i+1 < len(args); i += 2 {
		key := fmt.Sprint(args[i])
		if fixed, ok := raftKeys[key]; ok {
			key = fixed
		}
		attrs = append(attrs, slog.Any(key, plain(args[i+1])))
	}
	s.to.LogAttrs(ctx, to, msg, attrs...)
}

// closedByUs reports whether arg is the error of a connection that this node closed, or of a refused handshake, which
// is logged elsewhere.
func closedByUs(arg any) bool {
	err, ok := arg.(error)
	var refused *link.RefusedError
	return ok && (errors.Is(err, net.ErrClosed) || errors.Is(err, raft.ErrTransportShutdown) ||
		errors.As(err, &refused))
}

// plain resolves hclog's lazily formatted values, and replaces server addresses with IDs.
func plain(v any) any {
	switch peer := v.(type) {
	case raft.Server:
		return string(peer.ID)
	case raft.ServerAddress:
		name, _, _ := strings.Cut(string(peer), "?")
		return name
	}
	if f, ok := v.(hclog.Format); ok && len(f) > 0 {
		if format, ok := f[0].(string); ok {
			return fmt.Sprintf(format, f[1:]...)
		}
	}
	return v
}
