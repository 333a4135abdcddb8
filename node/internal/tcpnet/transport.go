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

// Transport is raft's network transport, and beside it what carries checkpoints, as a SyncNetwork.
type Transport struct {
	*raft.NetworkTransport
	layer *link.Layer

	// known is there once introduced is closed.
	known            *link.Acquaintances
	introduced, gone chan struct{}
	once             sync.Once // closes gone
}

// New returns a transport that accepts connections from listener. It sets cfg.Acquaintances itself.
func New(cfg link.Config, logger *slog.Logger, listener net.Listener) *Transport {
	n := &Transport{introduced: make(chan struct{}), gone: make(chan struct{})}
	cfg.Acquaintances = n.acquaintances
	n.layer = link.NewLayer(cfg, listener)
	n.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: n.layer, MaxPool: raftConnections,
		Timeout: cfg.Timeout, Logger: telemetry.NewRaftLogger(logger)})
	return n
}

// acquaintances waits for Introduce; nil says that the network is closed.
func (n *Transport) acquaintances() *link.Acquaintances {
	select {
	case <-n.introduced:
		return n.known
	case <-n.gone:
		return nil
	}
}

// Introduce implements Greeter.
func (n *Transport) Introduce(known *link.Acquaintances) {
	n.known = known
	close(n.introduced)
}

// Ask implements Greeter.
func (n *Transport) Ask(to raft.ServerAddress, timeout time.Duration) (*link.Hello, error) {
	return n.layer.Ask(to, timeout)
}

// Swap implements swapper.
func (n *Transport) Swap(to raft.ServerAddress, text []byte, timeout time.Duration) (link.Note, error) {
	return n.layer.Swap(to, text, timeout)
}

// TakeNotes implements swapper.
func (n *Transport) TakeNotes(answer func(link.Note) []byte) { n.layer.TakeNotes(answer) }

// HangUp implements swapper.
func (n *Transport) HangUp(to raft.ServerAddress) { n.layer.HangUp(to) }

// Renew implements Greeter.
func (n *Transport) Renew() { n.layer.Renew() }

// Close implements raft.WithClose.
func (n *Transport) Close() error {
	n.once.Do(func() { close(n.gone) })
	return n.NetworkTransport.Close()
}

// OpenSync implements SyncNetwork.
func (n *Transport) OpenSync(to raft.ServerAddress) (net.Conn, error) {
	return n.layer.DialCheckpoint(to)
}

// TakeSync implements SyncNetwork.
func (n *Transport) TakeSync(take func(from string, conn net.Conn)) { n.layer.TakeCheckpoints(take) }

// raftConnections is the number of idle connections kept for each peer.
const raftConnections = 3
