package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const (
	// maxPollFiles bounds the memory of polls, which is mostly that of their connections.
	maxPollFiles = 15_000
	// headerWatchLimit tells a client that a refusal is for this limit, and not for a passing load.
	headerWatchLimit = "Lockstep-Watch-Limit"
)

// pollFiles returns the file descriptors that polls may hold. The other half is for calls, peers and the disk.
func pollFiles(openFiles int) int64 { return int64(min(openFiles/2, maxPollFiles)) }

// pollLimit bounds the connections of polls.
type pollLimit struct {
	files int64
	held  atomic.Int64
}

// admit counts a poll until release is called. A forwarded one has two connections.
//
// A running watch holds nothing between its polls, so a new one could take its place. Therefore the last tenth is
// only for running watches.
func (l *pollLimit) admit(w http.ResponseWriter, isFirst, isForwarded bool) (release func(), _ error) {
	limit, needed := l.files, int64(1)
	if isFirst {
		limit -= limit / 10
	}
	if isForwarded {
		needed = 2
	}

	release = func() { l.held.Add(-needed) }
	if l.held.Add(needed) <= limit {
		return release, nil
	}
	release()

	w.Header().Set(headerWatchLimit, strconv.FormatInt(limit/needed, 10))
	w.Header().Set("Connection", "close") // an idle connection would keep its file
	advice := ": raise its limit of open files (ulimit -n, or LimitNOFILE under systemd)"
	if l.files == maxPollFiles {
		advice = ": let one watch serve many of your users"
	}
	return nil, &wire.StatusError{Code: http.StatusTooManyRequests,
		Err: fmt.Errorf("too many watches: this node has reached its limit of %d%s", limit/needed, advice)}
}

// PollFiles returns the file descriptors that polls hold, and their limit.
func (s *Server) PollFiles() (held, limit int64) { return s.polls.held.Load(), s.polls.files }
