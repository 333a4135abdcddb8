package storedstate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Expected has the module that the caller expects each canister to have, by the canister's name.
type Expected map[string]canister.ModuleHash

// OtherModules returns the modules of the canisters that have an unexpected one, in the newest state of a stopped
// cluster's folder. It applies the log only if that may change the result, in a folder that it gets from scratch.
//
// It returns nothing for a folder that is new, in use or unreadable: the start of a cluster deals with those.
func OtherModules(ctx context.Context, dir string, expected Expected,
	scratch func() (string, error)) (map[string][]byte, error) {
	f := newFinder(ctx, Options{})
	if _, err := f.survey(dir); err != nil || len(f.running) > 0 {
		return nil, nil
	}
	cluster, _ := replicadir.ReadCluster(dir)
	own, _ := rank(f.candidates, cluster.ID)
	if len(own) == 0 {
		return nil, nil
	}

	others, isFinal, scanErr := expected.scan(own)
	if scanErr == nil && isFinal {
		return others, nil
	}

	// Only a replay shows whether an upgrade has succeeded. It also gets past a corrupt replica.
	replayed, err := expected.replay(ctx, dir, scratch)

	// The replay needs room for the state. Its failure must not keep a cluster down that most likely has these modules.
	if err != nil && len(others) == 0 && ctx.Err() == nil {
		return nil, nil
	}
	return replayed, err
}

// scan returns the unexpected modules of the most up-to-date replica, if all messages after its newest checkpoint have
// succeeded. isFinal reports that their outcomes do not matter.
func (e Expected) scan(ranked []candidate) (others map[string][]byte, isFinal bool, err error) {
	others = map[string][]byte{}
	var checkpoint candidate
	isCheckpoint := func(c candidate) bool { return c.folder == ranked[0].folder && !c.isLog() }
	if i := slices.IndexFunc(ranked, isCheckpoint); i >= 0 {
		checkpoint = ranked[i]
		if others, err = e.othersIn(checkpoint.checkpoint); err != nil {
			return nil, false, err
		}
	}
	if !ranked[0].isLog() {
		return others, true, nil
	}

	folder, err := replicadir.Open(ranked[0].folder)
	if err != nil {
		return nil, false, err
	}
	defer folder.Close()

	isFinal = true
	for index := checkpoint.index + 1; index <= ranked[0].index; index++ {
		round, err := replicadir.ReadRound(folder.Log, index)
		if err != nil {
			return nil, false, err
		}
		for _, m := range cmp.Or(round, &fsm.Round{}).Messages {
			if e.apply(others, &m) {
				isFinal = false
			}
		}
	}
	return others, isFinal, nil
}

// apply updates the unexpected modules in others as if a client's message had succeeded, and reports whether its
// outcome matters. It does not see a canister that installs code in another.
func (e Expected) apply(others map[string][]byte, m *fsm.Message) (matters bool) {
	hash, isExpected := e[m.Canister]
	_, hadOther := others[m.Canister]
	switch m.Kind {
	case fsm.KindInstall, fsm.KindUpgrade, fsm.KindReinstall:
		if isExpected && hash != sha256.Sum256(m.Module) {
			others[m.Canister] = m.Module
			return true
		}
		delete(others, m.Canister)
		return hadOther
	case fsm.KindDelete:
		delete(others, m.Canister)
		return hadOther
	}
	return m.Canister == fsm.ManagementCanister
}

// replay returns the unexpected modules in the newest state of dir.
func (e Expected) replay(ctx context.Context, dir string, scratch func() (string, error)) (map[string][]byte, error) {
	path, err := scratch()
	if err != nil {
		return nil, fmt.Errorf("make room for a copy of the state in TMPDIR: %w", err)
	}
	defer os.RemoveAll(path) // frees the space before the cluster starts

	found, err := Find(ctx, dir, Options{Scratch: path})
	if err != nil {
		return nil, err
	}
	return e.othersIn(found.Checkpoint)
}

// othersIn returns the unexpected modules in a checkpoint.
func (e Expected) othersIn(checkpoint string) (map[string][]byte, error) {
	return ReadModules(checkpoint, func(k *statesource.Canister) bool {
		hash, isExpected := e[k.Name]
		return isExpected && hash != k.Hash
	})
}

// ReadModules returns the modules of the selected canisters in a checkpoint, by the canister's name.
func ReadModules(checkpoint string, isSelected func(*statesource.Canister) bool) (map[string][]byte, error) {
	c, err := snapshot.OpenDir(checkpoint)
	if err != nil {
		return nil, err
	}
	defer c.Close() // it was only read
	canisters, err := statesource.FromCheckpoint(c)
	if err != nil {
		return nil, err
	}

	modules := map[string][]byte{}
	for _, k := range canisters {
		if !isSelected(&k) {
			continue
		}
		if modules[k.Name], err = k.Module(); err != nil {
			return nil, fmt.Errorf("read the module of canister %s: %w", k.Name, err)
		}
	}
	return modules, nil
}
