package drill

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/testdata"
)

// openData reads the stored state at Config.Data, with the drill's folder as scratch space, and generates messages for
// all methods of its canisters.
func (r *harness) openData() error {
	s, err := storedstate.Open(r.ctx, r.cfg.Data, storedstate.Options{Scratch: r.folder.Path, Progress: r.progress})
	if err != nil {
		return err
	}
	for _, note := range s.Notes {
		r.fact("%s", note)
	}
	start, modules, err := StoredLoad(s)
	if err != nil {
		return err
	}
	load, err := start.Draw("calls", modules, nil, r.cfg.Seed)
	if err != nil {
		return err
	}
	return r.useLoad(load)
}

// originWitness is a pseudo replica number. The root of an imported state is recorded under it in harness.roots, so
// that the replicas' roots are compared with that root. No real replica has this number.
const originWitness = history.MaxReplicas - 1

// concurrentImportBytes limits the total size of the states that are imported concurrently. Each import holds its
// state's page hashes in memory, and all write to one disk.
const concurrentImportBytes = 2 << 30

// importState initializes the data folder of every replica from a stored state. It forgets all recorded roots, and
// makes that state the starting point of the final replay.
func (r *harness) importState(s *workload.State) error {
	if err := r.checkSpace(s.Bytes * uint64(len(r.members()))); err != nil {
		return err
	}
	var names []string
	for _, m := range r.members() {
		names = append(names, m.ID)
	}
	step := fmt.Sprintf("restoring %s of %d MiB", plural.Of(len(names), "replica"), s.Bytes>>20)
	defer storedstate.WatchWrites(r.folder.Path, step, r.progress)()
	errs := make([]error, len(names))
	slots := make(chan struct{}, min(uint64(len(names)), max(1, concurrentImportBytes/max(1, s.Bytes))))
	var importing sync.WaitGroup
	for i, name := range names {
		bootstrap := node.Founding{DataDir: r.dir(i), ClusterID: r.folder.Manifest.ClusterID, ID: name, Members: names}
		slots <- struct{}{}
		importing.Go(func() {
			errs[i] = node.Import(bootstrap, s.Checkpoint)
			<-slots
		})
	}
	importing.Wait()
	r.roots, r.origin, r.result.Compared = newRoots(), s.Checkpoint, Comparison{}
	r.roots.Report(originWitness, s.Round, s.Root)
	return errors.Join(errs...)
}

// checkSpace fails if the drill's folder does not have the given number of bytes free.
func (r *harness) checkSpace(bytes uint64) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(r.folder.Path, &disk); err != nil {
		return &os.PathError{Op: "statfs", Path: r.folder.Path, Err: err}
	}
	if free := disk.Bavail * uint64(disk.Bsize); free < bytes {
		return fmt.Errorf("restoring %s needs %d MiB, and %s has %d MiB free: set TMPDIR to a folder on a larger disk",
			plural.Of(len(r.members()), "replica"), bytes>>20, os.TempDir(), free>>20)
	}
	return nil
}

// installOwn installs the two built-in canisters that the drill writes to. Their writes cause the checkpoints and
// merges that the disasters need, whatever the user's canisters do. If the user has any, their names get the prefix
// "drill-", repeated until they differ from the user's.
func (r *harness) installOwn() error {
	ctx, cancel := context.WithTimeout(r.ctx, r.timeout)
	defer cancel()
	lower, err := r.raiseLimits(ctx)
	if err != nil {
		return undecided("make room for the drill's canisters: %v", err)
	}
	users := (&workload.Load{Modules: r.calls.modules}).Canisters()
	for _, name := range []*string{&r.kv, &r.memory} {
		code, _, err := testdata.Canister(*name)
		if err != nil {
			return err
		}
		for taken := r.cfg.Load != nil; taken; taken = slices.Contains(users, *name) {
			*name = "drill-" + *name
		}
		if err := replied(r.change(ctx, *name, fsm.Message{Kind: fsm.KindInstall, Module: code})); err != nil {
			return undecided("install %s: %v", *name, err)
		}
	}
	if err := r.setLimits(ctx, lower); err != nil {
		return undecided("restore the cluster's limits: %v", err)
	}
	for _, m := range r.calls.modules {
		if err := sender.SetLimits(ctx, r.client, m); err != nil {
			return err
		}
	}
	return nil
}

// raiseLimits raises those cluster limits of a stored state that are too low for the drill's built-in canisters. It
// returns the old values for the caller to restore; Canisters and ArgBytes are left out and stay raised. The user's
// canisters are not affected, because a canister keeps the limits that were in force when it was installed.
func (r *harness) raiseLimits(ctx context.Context) (old map[string]uint64, err error) {
	if r.cfg.Load == nil {
		return nil, nil
	}
	have, err := r.client.Limits(ctx)
	if err != nil {
		return nil, err
	}
	old, raised, want := map[string]uint64{}, map[string]uint64{}, fsm.NewestLimits().Named()
	for _, name := range []string{"MemoryBytes", "Fuel", "InstallFuel", "ReplyBytes", "StackUnits", "ModuleBytes"} {
		if have[name] < want[name] {
			old[name], raised[name] = have[name], want[name]
		}
	}
	// These two stay raised: the drill's canisters and messages need them to the end.
	for name, least := range map[string]uint64{"Canisters": uint64(len(r.calls.modules)) + 2, "ArgBytes": 64} {
		if have[name] < least {
			raised[name] = least
		}
	}
	return old, r.setLimits(ctx, raised)
}

func (r *harness) setLimits(ctx context.Context, limits map[string]uint64) error {
	if len(limits) == 0 {
		return nil
	}
	var changes []string
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		changes = append(changes, fmt.Sprintf("%s=%d", name, limits[name]))
	}
	return replied(r.change(ctx, "", fsm.Message{Kind: fsm.KindLimits, Arg: []byte(strings.Join(changes, " "))}))
}

// replied returns an error unless a message was answered with a reply.
func replied(response node.Response, err error) error {
	if err == nil && response.Status != fsm.StatusReplied {
		return fmt.Errorf("%s: %s", response.Status, response.Text)
	}
	return err
}
