package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/icapi"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Fixed limits of the client port.
const (
	maxHeaderBytes    = 64 << 10
	drainTimeout      = 5 * time.Second
	defaultRootsLimit = 1000
	maxRootsLimit     = 10_000
)

// Config holds the settings and the dependencies of a server.
type Config struct {
	// These fields are those of node.Config, with defaults applied.
	ID, ClusterID                                           string
	HTTPAddr                                                string
	Peers                                                   []wire.Peer
	AllowHosts, AllowOrigins                                []string
	TokensFile                                              string
	QueueBytes                                              int
	ElectionTimeout, RequestTimeout, PeerTimeout, StopGrace time.Duration
	Timeline                                                http.Handler

	Sockets Sockets      // nil for TCP
	Keys    *access.Keys // nil without TLS
	Logger  *slog.Logger
	Logs    *telemetry.LogBuffer
	Metrics *telemetry.Metrics
}

// Sockets opens the server's listener and its outgoing connections. It has the same methods as node.Sockets.
type Sockets interface {
	Listen(address string) (net.Listener, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

type tcpSockets struct{ net.Dialer }

func (*tcpSockets) Listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }

// Server serves the HTTP API on a node's client port.
type Server struct {
	cfg        Config
	backend    Backend
	listener   net.Listener
	http       *http.Server
	peerClient *http.Client
	serving    sync.WaitGroup
	// lifetime is the parent of every request's context, and stop cancels it.
	lifetime context.Context
	stop     context.CancelFunc
	// queries is a semaphore that limits how many queries run at a time.
	queries chan struct{}
	// upgradeChecks lets one upgrade be checked at a time, since a check runs programs.
	upgradeChecks chan struct{}
	// held is the total size of the request bodies in memory.
	held atomic.Int64
	// holds are the states that clients have pinned for reading.
	holds holds
	ic    icapi.Service
	// programs caches the interfaces of Go programs.
	programs programCache
	// polls counts the requests of watches, and pollLeader follows the leader to which they are forwarded.
	polls      pollLimit
	pollLeader sharedLeader
}

// Listen binds the client port. Requests are served after Start.
func Listen(cfg Config, backend Backend) (*Server, error) {
	host, port, err := net.SplitHostPort(cfg.HTTPAddr)
	if err != nil {
		return nil, err
	}
	if host == "" {
		host = "127.0.0.1"
	}
	sockets := cmp.Or[Sockets](cfg.Sockets, &tcpSockets{net.Dialer{Timeout: cfg.PeerTimeout}})
	listener, err := sockets.Listen(net.JoinHostPort(host, port))
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s := newServer(ctx, cfg, backend, &http.Transport{
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     wire.IdleTimeout,
		DialContext:         sockets.DialContext,
	})
	s.listener = listener
	s.stop = stop
	s.http = &http.Server{
		BaseContext:       func(net.Listener) context.Context { return ctx },
		Handler:           s.handler(),
		MaxHeaderBytes:    maxHeaderBytes,
		ReadHeaderTimeout: wire.HeadTimeout,
		IdleTimeout:       wire.IdleTimeout,
		WriteTimeout:      wire.HeadTimeout, // Server.timed overrides it for each request
		ErrorLog:          log.New(httpLog{cfg.Logger}, "", 0),
	}
	closeUnusedAtShutdown(s.http)
	s.polls.follow(s.http)
	s.secure(ctx)
	return s, nil
}

// NewHandler returns the API without a port, until lifetime ends. peers carries the requests to other nodes.
func NewHandler(lifetime context.Context, cfg Config, backend Backend, peers http.RoundTripper) http.Handler {
	s := newServer(lifetime, cfg, backend, peers)
	context.AfterFunc(lifetime, s.holds.close)
	return s.handler()
}

func newServer(lifetime context.Context, cfg Config, backend Backend, peers http.RoundTripper) *Server {
	return &Server{
		cfg:        cfg,
		backend:    backend,
		lifetime:   lifetime,
		queries:    make(chan struct{}, 4*runtime.GOMAXPROCS(0)),
		polls:      pollLimit{files: pollFiles(hostlimit.OpenFiles())},
		peerClient: &http.Client{Transport: peers},

		upgradeChecks: make(chan struct{}, 1),
	}
}

func (s *Server) handler() http.Handler { return s.guarded(s.namingLeader(s.timed(s.routes()))) }

// Start serves requests in the background until Close.
func (s *Server) Start() {
	s.serving.Go(func() {
		if err := s.http.Serve(s.listener); !errors.Is(err, http.ErrServerClosed) {
			s.cfg.Logger.Error("client port stopped", "err", err)
		}
	})
}

// Addr returns the address of the client port.
func (s *Server) Addr() string {
	if s.listener == nil { // see NewHandler
		return s.cfg.HTTPAddr
	}
	return s.listener.Addr().String()
}

// Close cancels the requests in progress, and waits briefly for their responses to be written. Close the replica
// first, so that all messages have an outcome.
func (s *Server) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), min(drainTimeout, cmp.Or(s.cfg.StopGrace, drainTimeout)))
	defer cancel()
	s.stop()
	err := s.http.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		// Not an error: close the connections of clients that are stuck, and neither send nor read.
		err = nil
		s.http.Close()
	}
	s.serving.Wait()
	s.holds.close()
	s.peerClient.CloseIdleConnections()
	return err
}

func (s *Server) status(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.backend.Status())
}

func (s *Server) roots(w http.ResponseWriter, r *http.Request) {
	from, err := queryNumber(r, "from", numbers{absent: 1, low: 1, high: 1 << 63})
	limit, limitErr := queryNumber(r, "max", numbers{absent: defaultRootsLimit, low: 1, high: maxRootsLimit})
	if err := errors.Join(err, limitErr); err != nil {
		s.fail(w, http.StatusBadRequest, wire.Refused(err))
		return
	}
	m := s.backend.Machine()
	if m == nil {
		_, err := s.backend.Serving()
		s.fail(w, http.StatusServiceUnavailable, wire.Refused(fmt.Errorf("no roots are at hand: %w", err)))
		return
	}
	state := s.backend.State()
	writeJSON(w, http.StatusOK, wire.RootsReport{
		Node: s.cfg.ID, State: state, Roots: wire.RootReports(m.Roots(fsm.RoundNumber(from), int(limit))),
	})
}

// numbers describes a numeric URL parameter: its value if it is absent, and its lowest and highest valid values.
type numbers struct{ absent, low, high uint64 }

func queryNumber(r *http.Request, name string, may numbers) (uint64, error) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return may.absent, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n < may.low || n > may.high {
		return 0, fmt.Errorf("%s is %q, must be a number from %d to %d", name, text, may.low, may.high)
	}
	return n, nil
}

// httpLog receives the errors of the HTTP server. Most are caused by clients and only help debugging. Hitting a host
// limit, such as that on open files, blocks all new clients and is logged as a warning.
type httpLog struct{ to *slog.Logger }

func (l httpLog) Write(line []byte) (int, error) {
	if text := strings.TrimSpace(string(line)); hostlimit.Advice(text) != "" {
		l.to.Warn(text)
	} else {
		l.to.Debug(text)
	}
	return len(line), nil
}
