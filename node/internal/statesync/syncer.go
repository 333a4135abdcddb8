package statesync

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Syncer sends and receives checkpoints. To Raft, a transfer looks like an ordinary InstallSnapshot: on the leader it
// lasts as long as the transfer, and on the follower it arrives once the checkpoint is complete and verified.
type Syncer struct {
	logger      *slog.Logger
	network     Network
	timeout     time.Duration
	checkpoints Store
	transfers   *History
	raft        Installer // set by Serve

	active sync.WaitGroup // calls of send and receive

	// mu guards the fields below.
	mu      sync.Mutex
	closed  bool
	conns   map[net.Conn]struct{}
	current *receiving
}

// Installer passes received checkpoints to Raft. *raftguard.Guards implements it.
type Installer interface {
	Term() uint64
	Decide(term, index uint64) (decided bool, answer *raft.InstallSnapshotResponse, err error)
	Install(raft.RPC) (answer raft.RPCResponse, ok bool)
}

// Network opens and accepts the connections that carry checkpoints. See node.SyncNetwork.
type Network interface {
	OpenSync(to raft.ServerAddress) (net.Conn, error)
	TakeSync(take func(from string, conn net.Conn))
}

// Store receives checkpoints. It is a *snapshot.Store or a wrapper of one.
type Store interface {
	BeginTransfer() (*snapshot.Transfer, error)
}

// New returns a Syncer that records its transfers in t. A transfer fails if it makes no progress for timeout.
func New(network Network, checkpoints Store, t *History, timeout time.Duration) *Syncer {
	return &Syncer{
		logger: t.logger, network: network, timeout: timeout, checkpoints: checkpoints, transfers: t,
		conns: map[net.Conn]struct{}{},
	}
}

// Serve starts to accept checkpoints, and installs them through r.
func (s *Syncer) Serve(r Installer) {
	s.raft = r
	s.network.TakeSync(s.receive)
}

// syncedNetwork sends checkpoints by Syncer.
type syncedNetwork struct {
	raftguard.Transport
	sync *Syncer
}

// Wrap returns a transport that sends checkpoints through s, and everything else through t.
func (s *Syncer) Wrap(t raftguard.Transport) raftguard.Transport { return &syncedNetwork{t, s} }

// InstallSnapshot implements raft.Transport.
func (n *syncedNetwork) InstallSnapshot(
	_ raft.ServerID, to raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	return n.sync.Send(to, req, resp, data)
}

// receiving is the current incoming transfer.
type receiving struct {
	term uint64
	conn *syncConn
	done chan struct{}
}

// preempt ends this transfer so that another can start. As long as data keeps arriving, it lets the transfer run, for
// at most the connection's timeout. It then closes the connection and waits for the transfer to end.
func (r *receiving) preempt() {
	step := r.conn.timeout / 20
	tick := time.NewTicker(step)
	defer tick.Stop()
	last, now := uint64(0), r.conn.carried.Load()
	for waited := time.Duration(0); now != last && waited < r.conn.timeout; waited += step {
		select {
		case <-r.done:
			return
		case <-tick.C:
			last, now = now, r.conn.carried.Load()
		}
	}
	_ = r.conn.Close() // it may already be broken
	<-r.done
}

// enter registers a transfer's connection, so that Abort can close it. It returns false if Abort was already called.
func (s *Syncer) enter(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	s.conns[conn] = struct{}{}
	s.active.Add(1)
	return true
}

func (s *Syncer) leave(conn net.Conn) {
	s.mu.Lock()
	delete(s.conns, conn)
	s.mu.Unlock()
	s.active.Done()
}

// Abort breaks all transfers and refuses new ones. It does not wait.
func (s *Syncer) Abort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for conn := range s.conns {
		_ = conn.Close() // it may already be broken
	}
}

// Close calls Abort and waits for the transfers to end.
func (s *Syncer) Close() {
	s.Abort()
	s.active.Wait()
}

// Send sends a checkpoint, and waits until the follower has installed or refused it.
func (s *Syncer) Send(
	to raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	reader, err := snapshot.ReaderBehind(data)
	if err != nil {
		return fmt.Errorf("send checkpoint to node %s: %w", to, err)
	}

	stream, err := s.network.OpenSync(to)
	if err != nil {
		return err
	}
	defer stream.Close()
	if !s.enter(stream) {
		return raft.ErrTransportShutdown
	}
	defer s.leave(stream)

	conn := newSyncConn(stream, s.timeout)
	answer, err := s.sendOn(conn, string(to), req, reader)
	if err != nil {
		return fmt.Errorf("send checkpoint to node %s: %w", to, err)
	}

	resp.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	resp.Term, resp.Success = answer.term, answer.success
	if answer.err != "" {
		return errors.New(answer.err)
	}
	return nil
}

// sendOn runs the sender's side of the protocol.
func (s *Syncer) sendOn(
	conn *syncConn, to string, req *raft.InstallSnapshotRequest, reader *snapshot.Reader,
) (syncAnswer, error) {
	o := offer{term: req.Term, index: req.LastLogIndex, entryTerm: req.LastLogTerm, maxHaveSize: reader.MaxHave()}
	if err := conn.send(kindOffer, o.encode()); err != nil {
		return syncAnswer{}, err
	}

	kind, body, err := conn.await(max(o.maxHaveSize, maxSyncAnswerBytes))
	if err != nil {
		return syncAnswer{}, err
	}
	if kind == kindAnswer { // the follower needs no pages, or refuses
		return decodeSyncAnswer(body)
	}
	if kind != kindHave {
		return syncAnswer{}, fmt.Errorf("%w: message of kind %d in place of what the follower has",
			errSyncProtocol, kind)
	}
	have, err := snapshot.DecodeHave(body)
	if err != nil {
		return syncAnswer{}, err
	}

	t := s.transfers.begin(transferSending, to, req.LastLogIndex, conn)
	answer, err := s.sendDelta(conn, have, reader, t)
	t.end(errors.Join(err, answer.asError()))
	return answer, err
}

// sendDelta sends the missing pages. The follower may answer at any time.
func (s *Syncer) sendDelta(
	conn *syncConn, have *snapshot.Have, reader *snapshot.Reader, t *transfer,
) (answer syncAnswer, err error) {
	answered := make(chan error, 1)
	go func() {
		kind, body, err := conn.await(maxSyncAnswerBytes)
		if err == nil && kind != kindAnswer {
			err = fmt.Errorf("%w: message of kind %d in place of an answer", errSyncProtocol, kind)
		}
		if err == nil {
			answer, err = decodeSyncAnswer(body)
		}
		answered <- err
		// Closing interrupts WriteDelta below, which may still be sending.
		_ = conn.Close()
	}()

	w := &chunkWriter{conn: conn, wrote: t.moved}
	report, err := reader.WriteDelta(w, have, t.sized)
	if err == nil {
		err = w.flush()
	}

	// The local checkpoint is corrupt. The follower would wait for the rest, so end the connection.
	if snapshot.IsDamage(err) {
		_ = conn.Close()
		<-answered
		return syncAnswer{}, err
	}
	if err == nil {
		t.movedPages(report.Pages)
	}

	// After any other error, the follower's answer is the better explanation: it may have refused early.
	if failed := <-answered; failed != nil {
		return syncAnswer{}, errors.Join(err, failed)
	}
	return answer, nil
}

// receive serves a leader that sends a checkpoint.
func (s *Syncer) receive(from string, stream net.Conn) {
	if !s.enter(stream) {
		return
	}
	defer s.leave(stream)

	conn := newSyncConn(stream, s.timeout)
	kind, body, err := conn.receive(offerBytes, nil)
	var o offer
	if err == nil {
		o, err = decodeOffer(kind, body)
	}
	if err != nil {
		s.logger.Warn("refused a checkpoint", "peer", from, "err", err)
		_ = conn.send(kindAnswer, syncAnswer{err: err.Error()}.encode()) // best effort, for a peer of another version
		return
	}

	// Verifying and installing a large checkpoint can take longer than the leader's timeout.
	quiet := conn.keepAlive()
	answer, ok := s.take(from, conn, o)
	quiet()
	if ok && conn.send(kindAnswer, answer.encode()) == nil {
		conn.drain()
	}
}

// take receives the offered checkpoint, has Raft install it, and returns the answer for the leader. ok is false if the
// transport is closed.
func (s *Syncer) take(from string, conn *syncConn, o offer) (answer syncAnswer, ok bool) {
	done, err := s.acquire(conn, o.term)
	if err != nil {
		return syncAnswer{err: err.Error()}, true
	}
	defer done()

	// Some offers can be answered without a transfer, such as one from a deposed leader.
	if decided, response, err := s.raft.Decide(o.term, o.index); decided {
		return answerOf(raft.RPCResponse{Response: response, Error: err}), true
	}

	incoming, err := s.checkpoints.BeginTransfer()
	if err != nil {
		return syncAnswer{err: err.Error()}, true
	}
	response, ok := s.assemble(from, conn, o, incoming)
	if err := incoming.Close(); err != nil {
		s.logger.Warn("the remains of a transfer could not be removed", "err", err)
	}
	return answerOf(response), ok
}

// answerOf converts Raft's response to a protocol message.
func answerOf(r raft.RPCResponse) syncAnswer {
	var a syncAnswer
	if response, ok := r.Response.(*raft.InstallSnapshotResponse); ok && response != nil {
		a.term, a.success = response.Term, response.Success
	}
	if r.Error != nil {
		a.success, a.err = false, r.Error.Error()
	}
	return a
}

// acquire makes conn the only incoming transfer, until the caller calls done. It preempts a transfer in progress, but
// fails instead if that transfer's leader has a newer term. Pages already received are reused.
func (s *Syncer) acquire(conn *syncConn, term uint64) (done func(), err error) {
	mine := &receiving{term: term, conn: conn, done: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.current != nil {
		other := s.current
		if other.term > term {
			return nil, fmt.Errorf("a checkpoint of the leader of term %d is being received, this one is of term %d",
				other.term, term)
		}

		// The other transfer needs the lock to end. A third may start meanwhile, hence the loop.
		s.mu.Unlock()
		other.preempt()
		s.mu.Lock()
	}

	s.current = mine
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.current = nil
		close(mine.done)
	}, nil
}

// assemble tells the leader which pages this replica has, receives the missing ones, and has Raft install the complete
// checkpoint. In place of its contents, Raft gets a short ticket that refers to it (snapshot.Transfer.Ticket).
func (s *Syncer) assemble(from string, conn *syncConn, o offer, incoming *snapshot.Transfer) (raft.RPCResponse, bool) {
	have, err := incoming.Have(o.maxHaveSize)
	if err == nil {
		err = conn.send(kindHave, have.Encode())
	}
	if err != nil {
		return raft.RPCResponse{Error: err}, true
	}

	t := s.transfers.begin(TransferReceiving, from, o.index, conn)
	var manifest *snapshot.Manifest
	chunks := &chunkReader{conn: conn, check: func() error { return s.stillWanted(o.term) }}
	err = incoming.Receive(chunks, func(m *snapshot.Manifest) error {
		manifest = m
		if m.Index != o.index || m.Term != o.entryTerm {
			return fmt.Errorf("it is of index %d and term %d; %d and %d were offered",
				m.Index, m.Term, o.index, o.entryTerm)
		}
		return nil
	}, t.received)
	if err != nil {
		t.end(err)
		return raft.RPCResponse{Error: err}, true
	}

	ticket := incoming.Ticket()
	request := installRequest(from, o.term, manifest, int64(len(ticket)))
	response, ok := s.raft.Install(raft.RPC{Command: request, Reader: bytes.NewReader(ticket)})
	if !ok {
		response.Error = raft.ErrTransportShutdown
	}
	t.end(answerOf(response).asError())
	return response, ok
}

// stillWanted returns an error if the sender's term is outdated.
func (s *Syncer) stillWanted(term uint64) error {
	if now := s.raft.Term(); now > term {
		return fmt.Errorf("the leader of term %d has been replaced by that of term %d", term, now)
	}
	return nil
}

// installRequest builds the InstallSnapshot request for Raft from the verified manifest of a received checkpoint. So
// Raft never decodes a configuration that a peer has encoded.
func installRequest(from string, term uint64, m *snapshot.Manifest, size int64) *raft.InstallSnapshotRequest {
	return &raft.InstallSnapshotRequest{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from), Addr: []byte(from),
		SnapshotVersion: raft.SnapshotVersionMax, Term: term, Leader: []byte(from), LastLogIndex: m.Index,
		LastLogTerm:   m.Term,
		Configuration: raft.EncodeConfiguration(m.Configuration), ConfigurationIndex: m.ConfigurationIndex, Size: size,
	}
}

// asError returns nil for success, and the reason otherwise.
func (a syncAnswer) asError() error {
	switch {
	case a.success:
		return nil
	case a.err != "":
		return errors.New(a.err)
	}
	return fmt.Errorf("refused in term %d", a.term)
}

// await returns the next message that is not a keep-alive. It fails if the body is longer than the given limit.
func (c *syncConn) await(most int64) (kind byte, body []byte, err error) {
	for {
		if kind, body, err = c.receive(most, nil); err != nil || kind != kindAlive {
			return kind, body, err
		}
	}
}

// keepAlive sends keep-alive messages in the background until the returned function is called.
func (c *syncConn) keepAlive() (quiet func()) {
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(c.timeout / 4)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				_ = c.send(kindAlive) // the reader detects a broken connection
			case <-stop:
				return
			}
		}
	}()
	return func() {
		close(stop)
		<-ended
	}
}

// drain reads and discards what the leader is still sending. Closing a connection with unread data resets it, and the
// leader could then lose this replica's answer.
func (c *syncConn) drain() {
	_ = c.SetReadDeadline(time.Now().Add(c.timeout))
	_, _ = io.CopyN(io.Discard, c.Conn, maxDrainBytes) // until the leader closes, at most the timeout
}
