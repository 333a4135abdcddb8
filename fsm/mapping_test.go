//go:build cgo

package fsm

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/snapshot"
)

func (r *replica) footprint(above uint64) Footprint { return must(r.Footprint(above)) }

// removedFiles lists the files of the replica's checkpoints that the process keeps on disk after their removal.
func (r *replica) removedFiles() (names []string) {
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		name, _ := os.Readlink(link)
		if info, err := os.Stat(link); err == nil && strings.HasPrefix(name, r.dir) && strings.Contains(name, ".pages") {
			if others, _ := filepath.Glob(filepath.Join(r.dir, "*", strings.Fields(filepath.Base(name))[0])); others == nil {
				names = append(names, fmt.Sprint(name, " ", info.Size()))
			}
		}
	}
	return names
}

func TestMappingFreesTheCopiesOfLargeMemories(t *testing.T) {
	const above, page = 4 << 20, memstore.PageSize
	r := filledReplica(t)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "small", Module: puppet4(t, "")}), StatusReplied)
	r.one(run("small", count+fill(20)+store(1)))
	large := r.footprint(above).Large
	if got := r.footprint(above); large < 2048*page || got != (Footprint{Large: large, Private: large, Unsaved: large}) {
		t.Fatalf("before a checkpoint: %+v", got)
	}

	// The checkpoint is one round old.
	r.checkpoint()
	wantStatus(t, r.one(update("memory", "random", "area=2048 pages=8")), StatusReplied)
	before, old, root, pages := r.footprint(above), r.pages, r.Latest(), r.pages.Stats()
	if err := r.tryMap(above); err != nil {
		t.Fatal(err)
	}

	after, stats := r.footprint(above), r.pages.Stats()
	if before.Unsaved == 0 || before.Unsaved != before.Changed || after.Private != before.Unsaved {
		t.Errorf("before the mapping: %+v; after it: %+v", before, after)
	}
	if stats.Files*page != after.Large-after.Private || stats.Live != pages.Live-pages.Waiting {
		t.Errorf("the store has %+v, and had %+v", stats, pages)
	}
	if _, err := old.Add(append(make([]byte, page-1), 1)); !errors.Is(err, memstore.ErrClosed) {
		t.Errorf("the old store is still open: %v", err)
	}
	if got := r.current.world.checkpoint.Memories; len(got) != 1 || r.Latest() != root || len(r.Roots(1, 99)) < 3 {
		t.Errorf("%d memories are mapped; root %v, want %v and the earlier ones", len(got), r.Latest(), root)
	}

	// The next checkpoint still has only the changes.
	if _, changes := r.checkpoint(); changes != int(after.Unsaved/page) {
		t.Errorf("the next checkpoint visits %d changes, want %d", changes, after.Unsaved/page)
	}
}

func TestMappedMemoriesStayMapped(t *testing.T) {
	r := filledReplica(t).mapped(0).mapped(1 << 30)
	if f := r.footprint(0); f.Private != 0 {
		t.Errorf("%+v, want no private pages", f)
	}
}

// Two replicas get the same rounds, and one of them maps its state again and again, concurrently.
func TestRootsDoNotDependOnMappings(t *testing.T) {
	plain, mapping := puppetsUnder(t, Rules5, "a", "b"), puppetsUnder(t, Rules5, "a", "b")
	ctx, stop := context.WithCancel(t.Context())
	var background sync.WaitGroup
	var checkpointing sync.Mutex // as on a node, no checkpoint is written during a mapping
	mappings := make(chan struct{}, 1)
	mapping.checkpoint()
	background.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			checkpointing.Lock()
			var err error
			if i%5 == 4 {
				_, err = mapping.MapCheckpoint(t.Context(), nil, 0)
			} else {
				err = mapping.tryMap(uint64(i % 2 * memstore.WasmPageSize))
			}
			checkpointing.Unlock()
			if errors.Is(err, errOvertaken) {
				continue // the rounds wait for one that succeeds
			} else if err != nil {
				t.Error(err)
			}
			select {
			case mappings <- struct{}{}:
			case <-ctx.Done():
			}
		}
	})
	background.Go(func() {
		for ctx.Err() == nil {
			if _, err := mapping.Query(Query{Canister: "a", Method: "count"}); err != nil {
				t.Error(err)
			}
		}
	})
	defer background.Wait()
	defer stop()

	random := rand.New(rand.NewPCG(1, 0))
	manage := func(method, fields string) Message {
		return update(ManagementCanister, method, string(candidArg(t, method, "(record { "+fields+" })")))
	}
	snapshots := uint64(0)
	for round := range 300 {
		msg := run([]string{"a", "b"}[round%2], count+fill(uint16(1+random.IntN(9)))+store(uint16(random.IntN(9)))+replyCount)
		switch which := id(1) + "; snapshot_id = " + snapshotID(1, random.Uint64N(snapshots+1)); random.IntN(24) {
		case 0, 1:
			msg = manage("take_canister_snapshot", id(1))
			snapshots++
		case 2:
			msg = manage("load_canister_snapshot", which)
		case 3:
			msg = manage("delete_canister_snapshot", which)
		case 4:
			msg = manage("upload_chunk", id(1)+"; chunk = "+blob(fmt.Append(nil, round)))
		case 5:
			msg = Message{Kind: KindUpgrade, Canister: "a", Module: puppet4(t, "")}
		case 6, 7, 8:
			checkpointing.Lock()
			mapping.checkpoint()
			checkpointing.Unlock()
		}

		if got, want := mapping.one(msg), plain.one(msg); !reflect.DeepEqual(got, want) || mapping.Latest() != plain.Latest() {
			t.Fatalf("round %d: %+v with root %v, want %+v with %v", round, got, mapping.Latest(), want, plain.Latest())
		}
		if round%3 == 0 {
			<-mappings
		}
	}

	stop()
	background.Wait()
	if restored := mapping.mapped(0).restored(Config{Engine: plain.cfg.Engine}); restored.Latest() != plain.Latest() {
		t.Errorf("restored root %v, want %v", restored.Latest(), plain.Latest())
	}
	if _, err := mapping.Audit(t.Context()); err != nil {
		t.Error(err)
	}
}

// Rounds between the steps of a mapping are copied, unless they are too large for the pause or replace an instance.
func TestMappingFollowsRounds(t *testing.T) {
	r := filledReplica(t)
	r.checkpoint()
	c := must(snapshot.FromReader(r.openNewest()))
	defer c.Close()
	next := must(r.beginMapping(t.Context(), c, 0))
	if err := r.catchUp(t.Context(), next); err != nil {
		t.Fatal(err)
	}

	for _, pages := range []int{switchPages + 100, 8} {
		wantStatus(t, r.one(update("memory", "fill", fmt.Sprintf("area=2048 pages=%d seed=%[1]d", pages+2))), StatusReplied)
		if _, err := r.trySwitch(t.Context(), next, switchPages); err != nil || next.switched != (pages < switchPages) {
			t.Fatalf("after a round of %d pages: switched: %v, error %v", pages, next.switched, err)
		}
		if !next.switched && r.catchUp(t.Context(), next) != nil {
			t.Fatal("the copy does not catch up")
		}
	}
	if _, err := r.Audit(t.Context()); err != nil {
		t.Fatal(err)
	}

	next = must(r.beginMapping(t.Context(), nil, 0))
	defer next.close()
	if err := r.catchUp(t.Context(), next); err != nil {
		t.Fatal(err)
	}
	wantStatus(t, r.one(Message{Kind: KindLimits, Canister: "memory", Arg: []byte("Fuel=1000000")}), StatusReplied)
	if _, err := r.trySwitch(t.Context(), next, switchPages); !errors.Is(err, errOvertaken) || r.Stopped() != nil {
		t.Errorf("after a new instance: %v; the machine says %v", err, r.Stopped())
	}
}

// The state is still in memory, so a corrupt or outdated checkpoint only postpones the mapping.
func TestMappingRefusesABadCheckpoint(t *testing.T) {
	r := filledReplica(t)
	r.checkpoint()
	older := must(snapshot.FromReader(r.openNewest()))
	defer older.Close()
	wantStatus(t, r.one(update("memory", "random", "area=2048 pages=8")), StatusReplied)
	r.checkpoint()
	newer := must(snapshot.FromReader(r.openNewest()))
	defer newer.Close()
	flipPage(t, newer.Memory(memoryName(1)).Layers[0], 1000) // both checkpoints share the file

	if _, err := r.MapCheckpoint(t.Context(), older, 0); err == nil || snapshot.IsDamage(err) {
		t.Errorf("an older checkpoint: %v", err)
	}
	_, err := r.MapCheckpoint(t.Context(), newer, 0)
	if metas, _ := r.checkpoints.List(); !snapshot.IsDamage(err) || len(metas) != 0 || r.Stopped() != nil {
		t.Fatalf("a corrupt checkpoint: %v; %d are left; the machine says %v", err, len(metas), r.Stopped())
	}
	if f := r.mapped(0).footprint(0); f.Private != 0 {
		t.Errorf("with a new checkpoint: %+v", f)
	}
}

func TestScrubOfAMappedState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache), ProveRestored: true})
		wantStatus(t, r.one(install(t, "memory")), StatusReplied)
		wantStatus(t, r.one(update("memory", "fill", "area=2048 pages=2048")), StatusReplied)
		r.mapped(0).flipInPlace(memoryName(1), 2040)

		time.Sleep(scrubPause + 2*time.Second)
		mustStop(t, r, "the scrub", r.Stopped())
	})
}

func TestMappingReleasesReplacedFiles(t *testing.T) {
	for _, again := range []bool{true, false} {
		r := filledReplica(t).mapped(1 << 20)
		for _, seed := range []string{"2", "3"} { // the second checkpoint removes the last link
			wantStatus(t, r.one(update("memory", "fill", "area=2048 pages=2048 seed="+seed)), StatusReplied)
			r.checkpoint()
			must(r.checkpoints.Merge())
		}
		if f := r.footprint(1 << 20); f.Replaced < f.Large || len(r.removedFiles()) == 0 {
			t.Fatalf("after a merge: %+v, and the removed files %q", f, r.removedFiles())
		}
		if f := r.footprint(1 << 40); f.Large != 0 || f.Mapped < 8<<20 || f.Replaced < f.Mapped {
			t.Errorf("if no memory counts as large: %+v", f)
		}

		if again {
			r.mapped(1 << 20)
		} else {
			must(r.MapCheckpoint(t.Context(), nil, 0))
		}
		if f := r.footprint(1 << 20); f.Replaced != 0 || (f.Private == 0) != again || len(r.removedFiles()) > 0 {
			t.Errorf("mapped again: %v: %+v, and the removed files %q", again, f, r.removedFiles())
		}
	}
}

func TestFilesOfADiscardedMemoryCountAsReplaced(t *testing.T) {
	r := filledReplica(t).mapped(1 << 20)
	wantStatus(t, r.one(Message{Kind: KindReinstall, Canister: "memory", Module: module(t, "memory")}), StatusReplied)
	r.checkpoint()
	must(r.checkpoints.Merge())
	if f := r.footprint(1 << 20); f.Large != 0 || f.Mapped > 1<<20 || f.Replaced < 8<<20 {
		t.Errorf("%+v, want only replaced files", f)
	}
}

// Copy-in would undo a mapping. Memories that are restored, or not mapped, keep it.
func TestCopyInIsBoundedOnlyAfterAMapping(t *testing.T) {
	if memstore.Fastest() != memstore.TrackerAdaptive {
		t.Skip("only the tracker adaptive has copy-in")
	}
	for how, bounded := range map[string]bool{"mapped": true, "restored": false, "too small": false} {
		tracker := &recordingTracker{Tracking: memstore.TrackerAdaptive}
		cfg := Config{Engine: newEngine(t, canister.OptSpeed, sharedCache), Tracker: tracker}
		cfg.Store.CopyIn.Manual = true
		r := newReplica(t, cfg)
		wantStatus(t, r.one(install(t, "memory")), StatusReplied)
		wantStatus(t, r.one(update("memory", "fill", "area=8192 pages=4096")), StatusReplied)

		switch how {
		case "mapped":
			r.mapped(0)
		case "restored":
			r = restoredAndVerified(t, r, cfg)
		default:
			r.mapped(1 << 30)
		}
		for seed := range 200 {
			r.one(update("memory", "random", fmt.Sprint("area=8192 pages=4 seed=", seed+2)))
		}
		r.pages.CopyIn(time.Minute)

		if got := tracker.newest.Stats().BroughtIn * memstore.PageSize; got == 0 || (got <= mappedCopyIn) != bounded {
			t.Errorf("%s: %d bytes were copied in", how, got)
		}
	}
}

// recordingTracker remembers the newest memory.
type recordingTracker struct {
	memstore.Tracking
	newest *memstore.Memory
}

func (r *recordingTracker) Track(m *memstore.Memory, c memstore.MemoryConfig) (memstore.Mechanism, error) {
	r.newest = m
	return r.Tracking.Track(m, c)
}
