package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const (
	// maxPollFiles bounds the memory of polls, which is mostly that of their connections.
	maxPollFiles = 15_000
	// headerWatchLimit tells a new watch that a refusal is for this limit, and not for a passing load.
	headerWatchLimit = "Lockstep-Watch-Limit"
	// placeKept is how long an open connection keeps its place after a poll.
	placeKept = 2 * time.Second
)

// pollFiles returns the file descriptors that polls may hold. The other half is for calls, peers and the disk.
func pollFiles(openFiles int) int64 { return int64(min(openFiles/2, maxPollFiles)) }

// pollLimit bounds the connections of watches.
//
// A connection keeps its place from one poll to the next. Otherwise thousands of new watches could each get a first
// answer, and then compete for the places of those that were running.
type pollLimit struct {
	files int64

	mu   sync.Mutex
	held int64
	// idle has the places of the connections that are between two polls, by the client's address.
	idle map[string]*idlePlace
}

type idlePlace struct {
	files  int64
	expiry *time.Timer
}

// admission describes a poll for a pollLimit.
type admission struct {
	// connection is the client's address, or "" if the connection is not that of one watch.
	connection           string
	isFirst, isForwarded bool
	// further counts the other polls in its request. Each takes a place, although it needs no file.
	further int
}

// admit counts a poll until release is called. A forwarded one has two connections. The last tenth is for running
// watches that have lost their place, as after a failover.
func (l *pollLimit) admit(w http.ResponseWriter, a admission) (release func(isConnected bool), _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	limit, needed := l.files, int64(1)
	hadPlace := l.vacate(a.connection)
	if a.isFirst && !hadPlace {
		limit -= limit / 10
	}
	if a.isForwarded {
		needed = 2
	}

	if l.held+needed+int64(a.further) > limit {
		return nil, l.refuse(w, a, limit/needed)
	}
	needed += int64(a.further)
	l.held += needed
	return func(isConnected bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if isConnected && a.connection != "" {
			l.keep(a.connection, needed)
		} else {
			l.held -= needed
		}
	}, nil
}

// follow frees the place of each connection that the server closes.
func (l *pollLimit) follow(server *http.Server) {
	next := server.ConnState
	server.ConnState = func(c net.Conn, state http.ConnState) {
		next(c, state)
		if state == http.StateClosed {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.vacate(c.RemoteAddr().String())
		}
	}
}

// PollFiles returns the file descriptors that watches hold, and their limit.
func (s *Server) PollFiles() (held, limit int64) {
	s.polls.mu.Lock()
	defer s.polls.mu.Unlock()
	return s.polls.held, s.polls.files
}

// The remaining methods need l.mu.

// keep leaves files counted for an idle connection, which may also go on with calls.
func (l *pollLimit) keep(connection string, files int64) {
	l.vacate(connection) // a closed connection's address may be in use again
	p := &idlePlace{files: files}
	p.expiry = time.AfterFunc(placeKept, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.idle[connection] == p {
			l.vacate(connection)
		}
	})

	if l.idle == nil {
		l.idle = map[string]*idlePlace{}
	}
	l.idle[connection] = p
}

// vacate frees the place of an idle connection, and reports whether it had one.
func (l *pollLimit) vacate(connection string) bool {
	p := l.idle[connection]
	if p == nil {
		return false
	}
	p.expiry.Stop()
	l.held -= p.files
	delete(l.idle, connection)
	return true
}

func (l *pollLimit) refuse(w http.ResponseWriter, a admission, watches int64) error {
	if a.isFirst {
		w.Header().Set(headerWatchLimit, strconv.FormatInt(watches, 10))
	}
	w.Header().Set("Connection", "close") // an idle connection would keep its file
	advice := "raise its limit of open files (ulimit -n, or LimitNOFILE under systemd)"
	if l.files == maxPollFiles {
		advice = "let one watch serve many of your users"
	}
	return &wire.StatusError{Code: http.StatusTooManyRequests,
		Err: fmt.Errorf("too many watches: this node has reached its limit of %d: %s", watches, advice)}
}
