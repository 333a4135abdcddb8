package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/tcpnet"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// diskEnvironment is the Ground that Start uses: a data directory, TCP and the wall clock.
type diskEnvironment struct {
	*resources
	dir *datadir.Dir
	// socket is the Raft port, which is listening already; nil with Config.Sockets.
	socket *os.File
}

// Open implements Ground.
func (env *diskEnvironment) Open(stop func(error)) (*Parts, error) {
	p := &Parts{Marker: env.dir, Now: time.Now, Close: func() error { return nil }}
	for _, step := range []func(*Parts) error{
		func(p *Parts) error { return env.openMachine(p, stop) },
		env.openCheckpoints, env.openLog, env.openCommitHint, env.openCrashLoop, env.checkMembers, env.openNetwork,
		// This comes last, so that a folder which a step refuses keeps its format.
		func(*Parts) error { return env.dir.RaiseFormat() },
	} {
		if err := step(p); err != nil {
			return nil, errors.Join(err, p.close(nil))
		}
	}
	return p, nil
}

// machineWithEngine is a state machine that owns its Wasm engine.
type machineWithEngine struct {
	*fsm.Machine
	engine *canister.Engine
}

// Close implements Machine.
func (m *machineWithEngine) Close() error {
	err := m.Machine.Close()
	m.engine.Close()
	return err
}

// unusedCacheBytes returns the bound on the code of unused modules in the replica's cache. A directory that the user
// has chosen may serve other clusters, and gets none. The one that a local cluster's replicas share is Lockstep's own.
func unusedCacheBytes(cfg *Config) uint64 {
	cluster := filepath.Dir(filepath.Clean(cfg.DataDir))
	isShared := filepath.Clean(cfg.ModuleCache) == filepath.Join(cluster, layout.ModulesDir)
	if cfg.ModuleCache == "" || isShared && layout.Has(cluster, layout.ClusterFile) {
		return 256 << 20
	}
	return 0
}

func (env *diskEnvironment) openMachine(p *Parts, stop func(error)) error {
	engine, err := canister.NewEngine(configured(&env.cfg.Wrap, canister.EngineConfig{
		CacheDir:   cmp.Or(env.cfg.ModuleCache, env.dir.File(datadir.ModulesDir)),
		OptLevel:   env.cfg.OptLevel,
		QueryBytes: queryBytes(debug.SetMemoryLimit(-1), hostlimit.Memory),
		Logger:     env.logger,

		Replica:          true,
		UnusedCacheBytes: unusedCacheBytes(&env.cfg),
	}))
	if err != nil {
		return fmt.Errorf("open engine: %w", err)
	}
	tracker := tracking(env.cfg.Tracker, env.logger)
	if env.cfg.Wrap.Tracking != nil {
		tracker = env.cfg.Wrap.Tracking(tracker)
	}
	machine, err := fsm.New(configured(&env.cfg.Wrap, fsm.Config{
		Engine:        engine,
		Tracker:       tracker,
		Workers:       env.cfg.Workers,
		OnStop:        stop,
		ProveRestored: true,
		OnModule: func(round fsm.RoundNumber, roundTime int64, c fsm.CanisterStatus) {
			env.logger.InfoContext(telemetry.WithRoundTime(roundTime), "module installed", "canister", c.Name,
				"principal", canister.PrincipalText(canister.Principal(uint64(c.ID))),
				"module", fmt.Sprintf("%.12s", c.Module), "round", uint64(round))
		},
		OnRound:     env.metrics.Calls.CountRound,
		CanisterLog: func(id fsm.CanisterID, text string) { env.logOutput(id, 0, text) },
		RoundLog:    env.logOutput,
	}))
	if err != nil {
		engine.Close()
		return fmt.Errorf("open state machine: %w", err)
	}
	p.Machine = &machineWithEngine{machine, engine}
	p.Audit, p.Outcalls = machine.Audit, machine
	if env.cfg.Wrap.Machine != nil {
		p.Machine = env.cfg.Wrap.Machine(p.Machine)
	}
	return nil
}

// logOutput logs a canister's output. roundTime is 0 outside a round, as in a query.
func (env *diskEnvironment) logOutput(id fsm.CanisterID, roundTime int64, text string) {
	env.logBuffer.Add(LogLine{
		Time: time.Now(), RoundTime: roundTime, Canister: uint64(id), Level: slog.LevelInfo.String(), Text: text,
	})
	env.logger.Debug(text, "canister", uint64(id))
}

func (env *diskEnvironment) openCheckpoints(p *Parts) error {
	corrupted := make(chan struct{}, 1)
	store, err := OpenCheckpoints(configured(&env.cfg.Wrap, snapshot.Config{
		Dir:          env.dir.File(datadir.CheckpointsDir),
		Cluster:      env.cfg.ClusterID,
		Keep:         env.cfg.CheckpointsKept,
		MaxBytes:     uint64(env.cfg.CheckpointBytes),
		Hashing:      fsm.Hashing(),
		VerifyOnOpen: snapshot.VerifyOnUse,
		OnDamage: func(id string, err error) {
			env.logger.Error("checkpoint is corrupt and was quarantined", "checkpoint", id, "err", err)
			select {
			case corrupted <- struct{}{}:
			default:
			}
		},
	}))
	if err != nil {
		return err
	}
	p.Checkpoints, p.Damaged = store, corrupted
	return nil
}

func (env *diskEnvironment) openLog(p *Parts) error {
	disk, err := env.dir.OpenLog(logstore.Kind(env.cfg.LogStore))
	if err != nil {
		return err
	}
	p.Logs, p.Stable, p.Close = raftguard.CheckedLog(disk), raftguard.StrictStable(disk), disk.Close
	check, err := datadir.NewFileCheck(env.dir.Path, env.dir.File(datadir.RaftFile),
		env.dir.File(datadir.CheckpointsDir))
	if err != nil {
		return fmt.Errorf("look at the data folder: %w", err)
	}
	p.Check = check.Check
	if env.cfg.Wrap.Logs != nil {
		p.Logs = env.cfg.Wrap.Logs(p.Logs)
	}
	if env.cfg.Wrap.Stable != nil {
		p.Stable = env.cfg.Wrap.Stable(p.Stable)
	}
	p.Logs, p.Stable = env.disk.WrapLog(p.Logs), env.disk.WrapStable(p.Stable)
	env.disk.SetLog(disk.ReusableBytes)
	return nil
}

func (env *diskEnvironment) openCommitHint(p *Parts) error {
	hint, err := env.dir.OpenCommitHint()
	if err != nil {
		return err
	}
	closeLog := p.Close
	p.Commits, p.Close = hint, func() error { return errors.Join(closeLog(), hint.Close()) }
	return nil
}

func (env *diskEnvironment) listen() (net.Listener, error) {
	if env.cfg.Sockets != nil {
		return env.cfg.Sockets.Listen(env.cfg.RaftAddr)
	}
	return net.FileListener(env.socket)
}

func (env *diskEnvironment) openNetwork(p *Parts) error {
	listener, err := env.listen()
	if err != nil {
		return fmt.Errorf("listen on the Raft port: %w", err)
	}
	network := env.newNetwork(listener)
	p.Network, p.Greeter = network, network
	return nil
}

// FindEvidence implements Ground.
func (env *diskEnvironment) FindEvidence() (*KnownDivergenceError, error) {
	return env.dir.FindEvidence()
}

// KeepEvidence implements Ground.
func (env *diskEnvironment) KeepEvidence(e *Evidence) (string, error) {
	e.CheckpointDir, e.Log = env.dir.File(datadir.CheckpointsDir), env.dir.File(datadir.RaftFile)
	return env.dir.KeepEvidence(e)
}

// quarantine moves the log and the checkpoints out of the way, like quarantiner.SetAside, and also records the reason.
// It returns their new location.
func (env *diskEnvironment) quarantine(reason error) (string, error) {
	return env.dir.Quarantine(logstore.Kind(env.cfg.LogStore), reason)
}

func (env *diskEnvironment) checkMembers(p *Parts) error {
	return env.dir.CheckMembers(env.cfg.Peers, p.Logs, p.Checkpoints)
}

func (res *resources) newNetwork(listener net.Listener) *tcpnet.Transport {
	address := res.peers.RaftAddr
	if wrap := res.cfg.Wrap.RaftAddr; wrap != nil {
		address = func(id string) string { return wrap(res.peers.RaftAddr(id)) }
	}
	return tcpnet.New(link.Config{
		Self: res.cfg.ID, Cluster: res.cfg.ClusterID, Address: address, Timeout: res.cfg.PeerTimeout,
		MessageBytes: messageBytes, Keys: res.keys, Dialer: res.cfg.Sockets,
	}, res.logger, listener)
}
