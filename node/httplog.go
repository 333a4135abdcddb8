package node

import (
	"log/slog"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/hostlimit"
)

// httpLog receives the errors of the HTTP server. Most are the fault of a client and only help debugging. A limit of
// the host, such as that on open files, keeps all new clients out and is a warning.
type httpLog struct{ to *slog.Logger }

func (l httpLog) Write(line []byte) (int, error) {
	if text := strings.TrimSpace(string(line)); hostlimit.Advice(text) != "" {
		l.to.Warn(text)
	} else {
		l.to.Debug(text)
	}
	return len(line), nil
}
