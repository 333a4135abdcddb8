package runner

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// startTime is the time of a new machine. It is fixed, so that saved sequences are reproducible.
var startTime = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC).UnixNano()

// NewEngine returns an engine for the target's machines, with the quick compiler. With probes, its modules report their
// coverage.
func (t *Target) NewEngine(probes bool) (*canister.Engine, error) {
	return t.NewEngineAt(canister.OptBaseline, probes)
}

// NewEngineAt is like NewEngine, with the given level. The level changes no step of a search.
func (t *Target) NewEngineAt(level canister.OptLevel, probes bool) (*canister.Engine, error) {
	return canister.NewEngine(canister.EngineConfig{CacheDir: t.Config.Cache, OptLevel: level, Probes: probes})
}

// CompileUpgrades compiles each canister's module under test, so that an invalid module is an error at the start and
// not at the first upgrade.
func (r *Runner) CompileUpgrades() error {
	for _, a := range r.Apps {
		_, refusal, err := r.machine.Compile(fsm.Code{Canister: a.Name, Module: a.Wasm})
		if err == nil && refusal != "" {
			err = fmt.Errorf("module %s cannot be installed: %s", a.Name, refusal)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// NewMachine returns a machine at the initial state.
func (t *Target) NewMachine(cfg fsm.Config) (*fsm.Machine, error) {
	cfg.Workers, cfg.StatesKept, cfg.RootsKept = 1, -1, 1
	m, err := fsm.New(cfg)
	if err != nil {
		return nil, err
	}
	if err := t.setUp(m); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

// keySecret is the secret from which canisters' signing keys are derived. It is the same for every seed, so that a
// saved sequence sees the same keys when it is replayed.
var keySecret = sha256.Sum256([]byte("lockstep fuzz keys"))

// setUp brings a new machine to the initial state: it restores or bootstraps it, and installs the canisters.
func (t *Target) setUp(m *fsm.Machine) error {
	start := startTime
	if t.Config.Start != 0 {
		start = t.Config.Start - 1 // the bootstrap entry takes a nanosecond
	}

	// Each message gets a round of its own.
	apply := func(msg fsm.Message) (fsm.Result, error) {
		status := m.Status()
		round := &fsm.Round{Time: cmp.Or(status.Time, start), Messages: []fsm.Message{msg}}
		r, err := m.ApplyRound(status.Index+1, round)
		if err != nil {
			return fsm.Result{}, err
		}
		return r.Results[0], nil
	}

	bootstrap := fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}
	if t.Config.Restore != nil {
		if err := t.Config.Restore(m); err != nil {
			return err
		}
	}

	// Move to the newest rule set, as a real cluster would after its bootstrap or restore.
	if m.Rules() < fsm.NewestRules {
		if _, err := apply(bootstrap.Message().WithSecret(keySecret)); err != nil {
			return err
		}
	}

	for _, a := range t.Apps {
		if err := t.install(a, apply); err != nil {
			return err
		}
	}
	return nil
}

// install installs the canister a, unless it is part of a restored state, and then sets its configured limits. It sends
// the messages through apply.
func (t *Target) install(a *App, apply func(fsm.Message) (fsm.Result, error)) error {
	first, controller := a.First.Module, a.First.Module.Caller
	if !a.Restored {
		controller = t.Owner()
		msg := first.Installation()
		msg.Canister, msg.Caller = a.Name, controller
		r, err := apply(msg)
		if err != nil {
			return err
		}
		if r.Status != fsm.StatusReplied {
			return first.NotInstalled(r.Status, r.Text)
		}
	}

	if a.Limits == "" {
		return nil
	}
	r, err := apply(fsm.Message{Kind: fsm.KindLimits, Canister: a.Name, Caller: controller, Arg: []byte(a.Limits)})
	if err == nil && r.Status != fsm.StatusReplied {
		err = wording.Errorf("set the limits of canister %s: %s", a.Name, wording.Outcome(r.Status.String(), r.Text))
	}
	return err
}
