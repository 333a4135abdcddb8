package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/logstore"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// folderGround is the ground of a real node: a data folder, TCP and the wall clock.
type folderGround struct {
	*resources
	dir *dataDir
	// socket is the Raft port, which is listening already.
	socket *os.File
}

// Open implements Ground.
func (g *folderGround) Open(stop func(error)) (*Parts, error) {
	p := &Parts{Marker: g.dir, Now: time.Now, Close: func() error { return nil }}
	for _, step := range []func(*Parts) error{
		func(p *Parts) error { return g.openMachine(p, stop) }, g.openCheckpoints, g.openLog, g.checkMembers, g.openNetwork,
	} {
		if err := step(p); err != nil {
			return nil, errors.Join(err, p.close(nil))
		}
	}
	return p, nil
}

// enginedMachine is a state machine with an engine of its own.
type enginedMachine struct {
	*fsm.Machine
	engine *canister.Engine
}

// Close implements Machine.
func (m *enginedMachine) Close() error {
	err := m.Machine.Close()
	m.engine.Close()
	return err
}

func (g *folderGround) openMachine(p *Parts, stop func(error)) error {
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: cmp.Or(g.cfg.ModuleCache, g.dir.file(modulesDir)), OptLevel: g.cfg.OptLevel})
	if err != nil {
		return fmt.Errorf("open engine: %w", err)
	}
	tracker := tracking(g.cfg.Tracker, g.logger)
	if g.cfg.Wrap.Tracking != nil {
		tracker = g.cfg.Wrap.Tracking(tracker)
	}
	machine, err := fsm.New(fsm.Config{Engine: engine, Tracker: tracker, Workers: g.cfg.Workers, OnStop: stop, ProveRestored: true,
		OnModule: func(round fsm.RoundNumber, c fsm.CanisterStatus) {
			g.logger.Info("module installed", "canister", c.Name, "principal", canister.PrincipalText(canister.Principal(uint64(c.ID))),
				"module", fmt.Sprintf("%.12s", c.Module), "round", uint64(round))
		},
		CanisterLog: func(id fsm.CanisterID, text string) {
			g.logBuffer.add(LogLine{Time: time.Now(), Canister: uint64(id), Level: slog.LevelInfo.String(), Text: text})
			g.logger.Debug(text, "canister", uint64(id))
		}})
	if err != nil {
		engine.Close()
		return fmt.Errorf("open state machine: %w", err)
	}
	p.Machine = &enginedMachine{machine, engine}
	p.Audit = machine.Audit
	if g.cfg.Wrap.Machine != nil {
		p.Machine = g.cfg.Wrap.Machine(p.Machine)
	}
	return nil
}

func (g *folderGround) openCheckpoints(p *Parts) error {
	damaged := make(chan struct{}, 1)
	store, err := OpenCheckpoints(snapshot.Config{Dir: g.dir.file(checkpointsDir), Cluster: g.cfg.ClusterID, Keep: g.cfg.CheckpointsKept, MaxBytes: uint64(g.cfg.CheckpointBytes),
		Hashing: fsm.Hashing(), VerifyOnOpen: snapshot.VerifyOnUse, Admit: g.dir.admit, OnDamage: func(id string, err error) {
			g.logger.Error("checkpoint is damaged and was set aside", "checkpoint", id, "err", err)
			select {
			case damaged <- struct{}{}:
			default:
			}
		}})
	if err != nil {
		return err
	}
	p.Checkpoints, p.Damaged = store, damaged
	return nil
}

func (g *folderGround) openLog(p *Parts) error {
	disk, err := g.dir.openLog(logstore.Kind(g.cfg.LogStore))
	if err != nil {
		return err
	}
	p.Logs, p.Stable, p.Close = g.dir.WrapLog(raftguard.CheckedLog(disk)), raftguard.CheckedStable(disk), disk.Close
	check, err := newFolderCheck(g.dir.path, g.dir.file(raftFile), g.dir.file(checkpointsDir))
	if err != nil {
		return fmt.Errorf("look at the data folder: %w", err)
	}
	p.Check = check.check
	if g.cfg.Wrap.Logs != nil {
		p.Logs = g.cfg.Wrap.Logs(p.Logs)
	}
	if g.cfg.Wrap.Stable != nil {
		p.Stable = g.cfg.Wrap.Stable(p.Stable)
	}
	return nil
}

func (g *folderGround) openNetwork(p *Parts) error {
	listener, err := net.FileListener(g.socket)
	if err != nil {
		return fmt.Errorf("listen on the Raft port: %w", err)
	}
	network := g.newNetwork(listener)
	p.Network, p.Greeter = network, network
	return nil
}

// raftConnections is the number of idle connections kept for each peer.
const raftConnections = 3

// tcpNetwork is raft's network transport, and beside it what carries checkpoints, as a SyncNetwork.
type tcpNetwork struct {
	*raft.NetworkTransport
	layer *link.Layer

	// known is there once introduced is closed.
	known            *link.Acquaintances
	introduced, gone chan struct{}
	once             sync.Once // closes gone
}

// newTCPNetwork returns a transport that accepts connections from listener. It sets cfg.Acquaintances itself.
func newTCPNetwork(cfg link.Config, logger *slog.Logger, listener net.Listener) *tcpNetwork {
	n := &tcpNetwork{introduced: make(chan struct{}), gone: make(chan struct{})}
	cfg.Acquaintances = n.acquaintances
	n.layer = link.NewLayer(cfg, listener)
	n.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: n.layer, MaxPool: raftConnections,
		Timeout: cfg.Timeout, Logger: newRaftLogger(logger)})
	return n
}

// acquaintances waits for Introduce; nil says that the network is closed.
func (n *tcpNetwork) acquaintances() *link.Acquaintances {
	select {
	case <-n.introduced:
		return n.known
	case <-n.gone:
		return nil
	}
}

// Introduce implements Greeter.
func (n *tcpNetwork) Introduce(known *link.Acquaintances) {
	n.known = known
	close(n.introduced)
}

// Ask implements Greeter.
func (n *tcpNetwork) Ask(to raft.ServerAddress, timeout time.Duration) (*link.Hello, error) {
	return n.layer.Ask(to, timeout)
}

// Swap implements swapper.
func (n *tcpNetwork) Swap(to raft.ServerAddress, text []byte, timeout time.Duration) (link.Note, error) {
	return n.layer.Swap(to, text, timeout)
}

// TakeNotes implements swapper.
func (n *tcpNetwork) TakeNotes(answer func(link.Note) []byte) { n.layer.TakeNotes(answer) }

// HangUp implements swapper.
func (n *tcpNetwork) HangUp(to raft.ServerAddress) { n.layer.HangUp(to) }

// Renew implements Greeter.
func (n *tcpNetwork) Renew() { n.layer.Renew() }

// Close implements raft.WithClose.
func (n *tcpNetwork) Close() error {
	n.once.Do(func() { close(n.gone) })
	return n.NetworkTransport.Close()
}

// OpenSync implements SyncNetwork.
func (n *tcpNetwork) OpenSync(to raft.ServerAddress) (net.Conn, error) {
	return n.layer.DialCheckpoint(to)
}

// TakeSync implements SyncNetwork.
func (n *tcpNetwork) TakeSync(take func(from string, conn net.Conn)) { n.layer.TakeCheckpoints(take) }

// FindEvidence implements Ground.
func (g *folderGround) FindEvidence() (*KnownDivergenceError, error) { return g.dir.findEvidence() }

// KeepEvidence implements Ground.
func (g *folderGround) KeepEvidence(e *Evidence) (string, error) {
	e.CheckpointDir, e.Log = g.dir.file(checkpointsDir), g.dir.file(raftFile)
	return g.dir.keepEvidence(e)
}

// SetAside implements asider.
func (g *folderGround) SetAside() (string, error) {
	return g.dir.quarantine(logstore.Kind(g.cfg.LogStore))
}

func (g *folderGround) checkMembers(p *Parts) error {
	return g.dir.checkMembers(g.cfg.Peers, p.Logs, p.Checkpoints)
}

func (res *resources) newNetwork(listener net.Listener) *tcpNetwork {
	return newTCPNetwork(link.Config{
		Self: res.cfg.ID, Cluster: res.cfg.ClusterID, Address: res.peers.RaftAddr, Timeout: res.cfg.PeerTimeout,
		MessageBytes: messageBytes, Keys: res.keys,
	}, res.logger, listener)
}
