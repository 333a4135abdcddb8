package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/access"
)

// Config identifies this node and its peers.
type Config struct {
	Self, Cluster string
	// Peers maps node IDs to the addresses (host:port) at which they are dialled.
	Peers map[string]string
	// Address, if not nil, is called on each dial instead of consulting Peers. It returns "" for an unknown node.
	Address func(id string) string
	// Timeout limits the handshake of an accepted connection, and the dial and handshake of a checkpoint connection.
	Timeout time.Duration
	// MessageBytes limits how much a peer may send on a Raft connection before it gets a reply; exceeding it closes the
	// connection. Zero means no limit.
	MessageBytes int64
	// Acquaintances is called for each handshake to get this node's Hello and its record of peers. It may block; a nil
	// result aborts the handshake. If the field is nil, the Hello has only the names and OldestRules.
	Acquaintances func() *Acquaintances
	// Keys, if not nil, enables TLS on every connection. Package node loads them from its Config.CertsDir.
	Keys *access.Keys
	// Dialer opens connections; nil uses TCP.
	Dialer Dialer
}

// Dialer opens connections, as *net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// names returns the default Acquaintances, for a Config that has none. Their Hello has only the cluster, node and
// member names, and OldestRules.
func (c *Config) names() *Acquaintances {
	members := append(slices.Collect(maps.Keys(c.Peers)), c.Self)
	slices.Sort(members)
	return NewAcquaintances(
		Hello{Cluster: c.Cluster, From: c.Self, Rules: OldestRules, Members: slices.Compact(members)},
		func(Mismatch) {})
}

// Layer carries the TCP connections between replicas, for hashicorp/raft and for checkpoint transfers. Raft's server
// addresses are node IDs, which the Layer resolves. It owns every connection in both directions, because closing raft's
// transport leaves accepted and pooled connections open.
type Layer struct {
	cfg      Config
	listener net.Listener
	// take handles checkpoint connections. It is nil until TakeCheckpoints is called.
	take atomic.Pointer[func(from string, conn net.Conn)]
	// answerNote handles notes. It is nil until TakeNotes is called.
	answerNote atomic.Pointer[func(Note) []byte]
	// answerOutcalls is nil until AnswerOutcalls is called.
	answerOutcalls atomic.Pointer[func([]byte) []byte]

	// closeCtx is canceled by Close, which aborts dials in progress.
	closeCtx context.Context
	end      context.CancelFunc

	// mu guards the fields below.
	mu       sync.Mutex
	closed   bool
	conns    map[*trackedConn]struct{}
	accepted acceptedConns
}

var _ raft.StreamLayer = (*Layer)(nil)

// NewLayer returns a Layer that takes ownership of listener.
func NewLayer(cfg Config, listener net.Listener) *Layer {
	if cfg.Acquaintances == nil {
		known := cfg.names()
		cfg.Acquaintances = func() *Acquaintances { return known }
	}
	s := &Layer{cfg: cfg, listener: listener, conns: map[*trackedConn]struct{}{},
		accepted: acceptedConns{established: map[string][]*trackedConn{}}}
	s.closeCtx, s.end = context.WithCancel(context.Background())
	return s
}

// TakeCheckpoints sets the handler for accepted connections on which a peer sends a checkpoint. The connection is
// closed when take returns, or at once if there is no handler.
func (s *Layer) TakeCheckpoints(take func(from string, conn net.Conn)) { s.take.Store(&take) }

// idAddr presents a node ID as the net.Addr that raft's transport listens on.
type idAddr string

func (idAddr) Network() string  { return "lockstep" }
func (a idAddr) String() string { return string(a) }

// Addr implements net.Listener.
func (s *Layer) Addr() net.Addr { return idAddr(s.cfg.Self) }

// Accept implements net.Listener.
func (s *Layer) Accept() (net.Conn, error) {
	conn, err := s.listener.Accept()
	if err != nil {
		return nil, err
	}
	conn = s.secureAccepted(conn)
	tracked, err := s.track(conn)
	if err != nil {
		return nil, err
	}
	s.admit(tracked)
	return &serverConn{Conn: tracked, judge: s.judge, known: s.cfg.Acquaintances, serve: s.serve,
		note: s.serveNote, timeout: s.cfg.Timeout, most: s.cfg.MessageBytes,
		outcalls:     s.serveOutcalls,
		verifySender: func(g *handshakeRequest) error { return verifySender(conn, g) },
		welcomed:     func(from string) { s.welcomed(tracked, from) }}, nil
}

func (s *Layer) serve(from string, conn net.Conn) {
	if take := s.take.Load(); take != nil {
		(*take)(from, conn)
	}
}

// judge returns the reason to refuse a handshake, or "" to accept it.
func (s *Layer) judge(known *Acquaintances, g *handshakeRequest) string {
	switch {
	case g.to != s.cfg.Self:
		reason := fmt.Sprintf("this is node %q, not node %q: check the addresses of the peers", s.cfg.Self, g.to)
		// Record no mismatch for a note: it may be meant for a former member that had this address.
		if g.purpose != purposeNote {
			known.note(g.From, reason)
		}
		return reason
	case g.purpose == purposeNote && g.Cluster == known.Own().Cluster && g.Rules >= OldestRules:
		return ""
	case g.purpose == purposeAsk, g.purpose == purposeNote:
		return known.Judge(&g.Hello)
	case g.purpose == purposeRaft, g.purpose == purposeCheckpoint, g.purpose == purposeOutcalls:
		return known.Admit(&g.Hello)
	}
	return fmt.Sprintf("node %q knows no connections for purpose %d: is it of another version?", s.cfg.Self, g.purpose)
}

// Dial implements raft.StreamLayer.
func (s *Layer) Dial(id raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return s.dial(id, purposeRaft, timeout)
}

// DialCheckpoint opens a connection on which a checkpoint is sent to a peer.
func (s *Layer) DialCheckpoint(id raft.ServerAddress) (net.Conn, error) {
	return s.dial(id, purposeCheckpoint, s.cfg.Timeout)
}

// Ask connects to a peer and returns its Hello, which Acquaintances checks as on any other connection.
//
// Ask retries if the peer hangs up, because a replica closes its connections when it learns the cluster identity.
func (s *Layer) Ask(id raft.ServerAddress, timeout time.Duration) (*Hello, error) {
	const tries = 3
	for try := 1; ; try++ {
		conn, hello, err := s.dialAndHandshake(id, purposeAsk, timeout)
		if conn != nil {
			err = errors.Join(err, conn.Close())
		}
		if hello != nil || try == tries || !hungUp(err) {
			return hello, err
		}
	}
}

// hungUp reports whether the other side has ended a connection.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func (s *Layer) dial(id raft.ServerAddress, use purpose, timeout time.Duration) (net.Conn, error) {
	conn, _, err := s.dialAndHandshake(id, use, timeout)
	if err != nil {
		return nil, err
	}
	return newFramedConn(conn, string(id)), nil
}

// dialAndHandshake dials a peer and performs the handshake. If either side refuses, it returns the peer's Hello, if
// any, along with the error.
func (s *Layer) dialAndHandshake(
	id raft.ServerAddress, use purpose, timeout time.Duration,
) (*trackedConn, *Hello, error) {
	addr, ok := s.cfg.Peers[string(id)]
	if s.cfg.Address != nil {
		addr = s.cfg.Address(string(id))
		ok = addr != ""
	}
	if !ok {
		return nil, nil, fmt.Errorf("node %q is not a peer", id)
	}
	conn, err := cmp.Or[Dialer](s.cfg.Dialer, &net.Dialer{Timeout: timeout}).DialContext(s.closeCtx, "tcp", addr)
	if err != nil {
		return nil, nil, fmt.Errorf("dial node %s: %w", id, err)
	}
	if conn, err = s.secureDialled(conn, string(id), timeout); err != nil {
		return nil, nil, err
	}
	tracked, err := s.track(conn)
	if err != nil {
		return nil, nil, err
	}
	tracked.to.Store(id)
	known := s.cfg.Acquaintances()
	if known == nil {
		return nil, nil, errors.Join(net.ErrClosed, tracked.Close())
	}
	own := known.Own()
	said, err := clientHandshake(tracked, handshakeRequest{purpose: use, to: string(id), Hello: *own}, timeout)
	if err == nil && use == purposeNote {
		err = answeredNote(known, string(id), said)
	} else if err == nil {
		err = answered(known, string(id), said)
	}
	if err == nil && use != purposeNote && use != purposeAsk && own.apart(said.hello) {
		err = &RefusedError{Peer: string(id), Reason: "it is new, and this restored cluster has no identity yet"}
	}
	if err != nil {
		return nil, said.hello, errors.Join(err, tracked.Close())
	}
	return tracked, said.hello, nil
}

// answered checks a peer's handshake response, and records it in known. It returns a *RefusedError if the peer has
// refused this node or is incompatible with it.
func answered(known *Acquaintances, id string, said handshakeResponse) error {
	reason := said.refusal
	if said.hello == nil || said.hello.From != id {
		known.note(id, reason)
	} else if own := known.Judge(said.hello); own != "" {
		reason = own
	}
	if reason != "" {
		return &RefusedError{Peer: id, Reason: reason}
	}
	return nil
}

// RefusedError reports that a peer refused this node, or that this node refused the peer.
type RefusedError struct{ Peer, Reason string }

func (e *RefusedError) Error() string {
	return fmt.Sprintf("connection with node %s refused: %s", e.Peer, e.Reason)
}

// Renew is called when this node's cluster identity has become final. It closes the connections whose handshake is now
// out of date: those that this node dialled, and those from peers that it would no longer admit.
func (s *Layer) Renew() {
	known := s.cfg.Acquaintances()
	if known == nil {
		return
	}
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	from := make([]string, len(conns))
	for i, c := range conns {
		from[i] = c.from
	}
	s.mu.Unlock()
	for i, c := range conns {
		if h := known.Heard(from[i]); h == nil || known.Own().behind(h) {
			c.end()
		}
	}
}

// HangUp ends the connections that this node has dialled to a peer.
func (s *Layer) HangUp(id raft.ServerAddress) {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		if c.to.Load() == id {
			c.end()
		}
	}
}

// Close stops listening and closes every connection. Nothing is sent any more once it has returned.
func (s *Layer) Close() error {
	s.mu.Lock()
	s.closed = true
	s.end()
	conns := s.conns
	s.conns = nil
	s.mu.Unlock()
	err := s.listener.Close()
	for c := range conns {
		_ = c.Conn.Close() // a connection that is already broken is as good as closed
	}
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// track registers conn so that Close closes it.
func (s *Layer) track(conn net.Conn) (*trackedConn, error) {
	c := &trackedConn{Conn: conn, layer: s}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errors.Join(net.ErrClosed, conn.Close())
	}
	s.conns[c] = struct{}{}
	return c, nil
}

type trackedConn struct {
	net.Conn
	layer *Layer
	from  string       // the dialler's node ID, set after the handshake
	to    atomic.Value // the raft.ServerAddress that this node has dialled
}

func (c *trackedConn) Close() error {
	c.layer.mu.Lock()
	delete(c.layer.conns, c)
	c.layer.accepted.remove(c)
	c.layer.mu.Unlock()
	return c.Conn.Close()
}
