package tcpnet

import (
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/link"
)

// Transport implements node.SyncNetwork and node.Greeter over TCP.
type Transport struct {
	*raft.NetworkTransport
	layer *link.Layer

	// known is the replica's handshake state. Introduce sets it and then closes introduced.
	known            *link.Acquaintances
	introduced, gone chan struct{}
	once             sync.Once // closes gone
}

// New returns a transport that accepts connections from listener. It sets cfg.Acquaintances itself.
func New(cfg link.Config, logger *slog.Logger, listener net.Listener) *Transport {
	n := &Transport{introduced: make(chan struct{}), gone: make(chan struct{})}
	cfg.Acquaintances = n.acquaintances
	n.layer = link.NewLayer(cfg, listener)
	n.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  n.layer,
		MaxPool: raftConnections,
		Timeout: cfg.Timeout,
		Logger:  telemetry.NewRaftLogger(logger),
	})
	return n
}

// acquaintances waits until Introduce is called and returns its argument, or nil if the transport is closed first.
func (n *Transport) acquaintances() *link.Acquaintances {
	select {
	case <-n.introduced:
		return n.known
	case <-n.gone:
		return nil
	}
}

// Introduce implements node.Greeter.
func (n *Transport) Introduce(known *link.Acquaintances) {
	n.known = known
	close(n.introduced)
}

// Ask implements node.Greeter.
func (n *Transport) Ask(to raft.ServerAddress, timeout time.Duration) (*link.Hello, error) {
	return n.layer.Ask(to, timeout)
}

// Swap sends a note to a peer and returns the peer's note.
func (n *Transport) Swap(to raft.ServerAddress, text []byte, timeout time.Duration) (link.Note, error) {
	return n.layer.Swap(to, text, timeout)
}

// TakeNotes sets the handler for incoming notes.
func (n *Transport) TakeNotes(answer func(link.Note) []byte) { n.layer.TakeNotes(answer) }

// AskOutcalls implements outcall.Network.
func (n *Transport) AskOutcalls(to raft.ServerAddress, question []byte, timeout time.Duration) ([]byte, error) {
	return n.layer.AskOutcalls(to, question, timeout)
}

// AnswerOutcalls implements outcall.Network.
func (n *Transport) AnswerOutcalls(answer func([]byte) []byte) { n.layer.AnswerOutcalls(answer) }

// HangUp closes the connections to a peer.
func (n *Transport) HangUp(to raft.ServerAddress) { n.layer.HangUp(to) }

// Renew implements node.Greeter.
func (n *Transport) Renew() { n.layer.Renew() }

// Close implements raft.WithClose.
func (n *Transport) Close() error {
	n.once.Do(func() { close(n.gone) })
	return n.NetworkTransport.Close()
}

// OpenSync implements node.SyncNetwork.
func (n *Transport) OpenSync(to raft.ServerAddress) (net.Conn, error) {
	return n.layer.DialCheckpoint(to)
}

// TakeSync implements node.SyncNetwork.
func (n *Transport) TakeSync(take func(from string, conn net.Conn)) { n.layer.TakeCheckpoints(take) }

// raftConnections is the number of idle connections kept for each peer.
const raftConnections = 3
