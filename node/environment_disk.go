package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/logstore"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/tcpnet"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// diskEnvironment is the ground of a real node: a data folder, TCP and the wall clock.
type diskEnvironment struct {
	*resources
	dir *datadir.Dir
	// socket is the Raft port, which is listening already.
	socket *os.File
}

// Open implements Ground.
func (g *diskEnvironment) Open(stop func(error)) (*Parts, error) {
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

func (g *diskEnvironment) openMachine(p *Parts, stop func(error)) error {
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: cmp.Or(g.cfg.ModuleCache, g.dir.File(datadir.ModulesDir)), OptLevel: g.cfg.OptLevel})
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
			g.logBuffer.Add(LogLine{Time: time.Now(), Canister: uint64(id), Level: slog.LevelInfo.String(), Text: text})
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

func (g *diskEnvironment) openCheckpoints(p *Parts) error {
	damaged := make(chan struct{}, 1)
	store, err := OpenCheckpoints(snapshot.Config{Dir: g.dir.File(datadir.CheckpointsDir), Cluster: g.cfg.ClusterID, Keep: g.cfg.CheckpointsKept, MaxBytes: uint64(g.cfg.CheckpointBytes),
		Hashing: fsm.Hashing(), VerifyOnOpen: snapshot.VerifyOnUse, Admit: g.dir.AdmitCheckpoint, OnDamage: func(id string, err error) {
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

func (g *diskEnvironment) openLog(p *Parts) error {
	disk, err := g.dir.OpenLog(logstore.Kind(g.cfg.LogStore))
	if err != nil {
		return err
	}
	p.Logs, p.Stable, p.Close = g.dir.WrapLog(raftguard.CheckedLog(disk)), raftguard.CheckedStable(disk), disk.Close
	check, err := datadir.NewFileCheck(g.dir.Path, g.dir.File(datadir.RaftFile), g.dir.File(datadir.CheckpointsDir))
	if err != nil {
		return fmt.Errorf("look at the data folder: %w", err)
	}
	p.Check = check.Check
	if g.cfg.Wrap.Logs != nil {
		p.Logs = g.cfg.Wrap.Logs(p.Logs)
	}
	if g.cfg.Wrap.Stable != nil {
		p.Stable = g.cfg.Wrap.Stable(p.Stable)
	}
	return nil
}

func (g *diskEnvironment) openNetwork(p *Parts) error {
	listener, err := net.FileListener(g.socket)
	if err != nil {
		return fmt.Errorf("listen on the Raft port: %w", err)
	}
	network := g.newNetwork(listener)
	p.Network, p.Greeter = network, network
	return nil
}

// FindEvidence implements Ground.
func (g *diskEnvironment) FindEvidence() (*KnownDivergenceError, error) { return g.dir.FindEvidence() }

// KeepEvidence implements Ground.
func (g *diskEnvironment) KeepEvidence(e *Evidence) (string, error) {
	e.CheckpointDir, e.Log = g.dir.File(datadir.CheckpointsDir), g.dir.File(datadir.RaftFile)
	return g.dir.KeepEvidence(e)
}

// SetAside implements asider.
func (g *diskEnvironment) SetAside() (string, error) {
	return g.dir.Quarantine(logstore.Kind(g.cfg.LogStore))
}

func (g *diskEnvironment) checkMembers(p *Parts) error {
	return g.dir.CheckMembers(g.cfg.Peers, p.Logs, p.Checkpoints)
}

func (res *resources) newNetwork(listener net.Listener) *tcpnet.Transport {
	return tcpnet.New(link.Config{
		Self: res.cfg.ID, Cluster: res.cfg.ClusterID, Address: res.peers.RaftAddr, Timeout: res.cfg.PeerTimeout,
		MessageBytes: messageBytes, Keys: res.keys,
	}, res.logger, listener)
}
