package canister

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/memstore"
)

// edition returns a module that is no smallModule. Its update and query "spin" run out of fuel, which is
// between a quarter and a third of its hotFuel.
func edition(t *testing.T, n int, more string) []byte {
	return wat(t, fmt.Sprintf(`(module (memory 1) (data "%d %s") %s
  (func $spin (export "canister_update spin") (export "canister_query peek") (loop (br 0))))`,
		n, strings.Repeat("x", smallModule), more))
}

// onReplica runs a test in virtual time, with edition 0 on the engine of a replica.
func onReplica(t *testing.T, unusedBytes uint64, test func(*testing.T, *rig)) {
	needWinch(t)
	plainSetup().config(t) // the shared engine must not begin in the bubble
	synctest.Test(t, func(t *testing.T) {
		config := EngineConfig{OptLevel: OptTiered, CacheDir: t.TempDir(), Replica: true, UnusedCacheBytes: unusedBytes}
		test(t, installOn(t, config, memstore.TrackerCompare, edition(t, 0, "")))
	})
}

// edit upgrades the canister and closes the old one, as the state machine does.
func (r *rig) edit(t *testing.T, wasm []byte) Outcome {
	t.Helper()
	next, out, err := Upgrade(r.config, r.Canister, compile(t, r.config, wasm), r.env(), nil, UpgradeOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if next != nil {
		old := *r
		r.Canister = next
		t.Cleanup(func() { _ = r.Close() })
		if err := old.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestReplicaOptimizesAnUpgradeOnlyWhenItIsHot(t *testing.T) {
	onReplica(t, 0, func(t *testing.T, r *rig) {
		if pass(defaultWarmup); r.module.optimized.Load() == nil {
			t.Error("an installation is not optimized after its warm-up")
		}

		r.edit(t, edition(t, 1, ""))
		for range 3 {
			r.update("spin", "")
		}
		if pass(time.Hour); r.module.IsHot() || r.module.optimized.Load() != nil {
			t.Fatal("an edit is optimized before it is hot")
		}
		r.query("peek", "")
		if pass(0); !r.module.IsHot() || r.module.optimized.Load() == nil {
			t.Error("a hot module is not optimized")
		}

		// Another process compiles the next module for a long time.
		e, m := r.config.Engine, compile(t, r.config, edition(t, 2, ""))
		lock, err := fsutil.TryLock(e.cacheFile(e.optimizing, m.Program).lockPath(), 0o644)
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(2*unusedTimeout, func() { lock.Close() })
		if e.Optimize(m); m.optimized.Load() == nil || e.isForgotten(m) {
			t.Error("Optimize has returned without the code")
		}
	})
}

func TestReplicaForgetsUnusedModules(t *testing.T) {
	onReplica(t, 0, func(t *testing.T, r *rig) {
		e := r.config.Engine
		wantKnown := func(when string, n int) {
			t.Helper()
			synctest.Wait()
			if len(e.modules) != n || len(e.programs) != n {
				t.Errorf("%s: the engine knows %d modules and %d programs, want %d", when, len(e.modules),
					len(e.programs), n)
			}
		}

		r.edit(t, edition(t, 1, ""))
		wantKnown("after an upgrade", 1)
		if pass(2 * defaultWarmup); e.Compiled() != 2 {
			t.Errorf("%d compilations, want only Winch's of both modules", e.Compiled())
		}

		refused := r.edit(t, edition(t, 2, `(func (export "canister_post_upgrade") unreachable)`))
		if wantKnown("after a refusal", 1); refused.Status != Trapped {
			t.Errorf("outcome %v, want a trap", refused)
		}

		// A caller may keep a module for longer than the engine does.
		late := compile(t, r.config, edition(t, 3, ""))
		wantKnown("before its round", 2)
		pass(unusedTimeout + cleanupDelay)
		wantKnown("without a round", 1)
		other, out, err := Install(r.config, late, r.env(), nil)
		if other == nil {
			t.Fatalf("install: %v, error %v", out, err)
		}
		defer other.Close()

		// Another canister still has the module.
		r.edit(t, edition(t, 3, ""))
		r.edit(t, edition(t, 4, ""))
		if compile(t, r.config, edition(t, 3, "")) != late {
			t.Error("a module that is in use was forgotten")
		}
	})
}

func TestForgottenCodeIsUnmapped(t *testing.T) {
	needWinch(t)
	s := plainSetup()
	c := s.config(t)
	var err error
	if c.Engine, err = NewEngine(EngineConfig{OptLevel: OptTiered, Replica: true}); err != nil {
		t.Fatal(err)
	}
	defer c.Engine.Close()

	can, out, err := Install(c, compile(t, c, edition(t, 0, "")), Env{Canister: 1}, nil)
	if can == nil {
		t.Fatalf("install: %v, error %v", out, err)
	}
	isMapped := watchCode(t, can.live.code)
	if err := can.Close(); err != nil {
		t.Fatal(err)
	}

	for i := 0; isMapped(); i++ { // a finalizer runs some time after its collection
		if runtime.GC(); i == 10_000 {
			t.Fatal("the code stays in memory")
		}
	}
}

func TestReplicaBoundsItsCache(t *testing.T) {
	const edits, fileBytes = 6, 70 << 10 // a file has the module's data, and little code
	for limit, want := range map[uint64][]int{0: {0, 1, 2, 3, 4, 5, 6}, 1: {6}, 3 * fileBytes: {4, 5, 6}} {
		onReplica(t, limit, func(t *testing.T, r *rig) {
			dir := r.config.Engine.config.CacheDir
			foreign := filepath.Join(dir, "notes.txt")
			if err := os.WriteFile(foreign, []byte("kept"), 0o644); err != nil {
				t.Fatal(err)
			}
			hashes := []ModuleHash{r.module.Program.Hash}
			for n := 1; n <= edits; n++ {
				r.edit(t, edition(t, n, ""))
				hashes = append(hashes, r.module.Program.Hash)
				pass(cleanupDelay)
			}

			entries, _ := os.ReadDir(dir)
			var got []int
			for n, h := range hashes {
				if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return layout.IsCompiledOf(e.Name(), h) }) {
					got = append(got, n)
				}
			}
			// Each module has a lock file too.
			if _, err := os.Stat(foreign); !slices.Equal(got, want) || len(entries) != 2*len(want)+1 || err != nil {
				t.Errorf("limit %d: %d files with the editions %v, want %v; error %v", limit, len(entries), got, want, err)
			}
		})
	}
}
