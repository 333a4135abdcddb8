package canister

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/memstore"
)

func needWinch(t *testing.T) {
	t.Helper()
	if !winchSupportsCPU() {
		t.Skip("Winch needs an amd64 CPU with AVX2")
	}
}

func baselineSetup() setup {
	s := plainSetup()
	s.engine.OptLevel = OptBaseline
	return s
}

// onWinch reports whether the canister's updates run Winch's code.
func (r *rig) onWinch() bool { return r.live.code.backend.compiler == winch }

// installOn installs a module with an engine of its own.
func installOn(t *testing.T, c EngineConfig, tracker memstore.Tracker, wasm []byte) *rig {
	t.Helper()
	s := plainSetup()
	s.tracker = tracker
	r := &rig{t: t, config: s.config(t), original: wasm}

	var err error
	if r.config.Engine, err = NewEngine(c); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.config.Engine.Close)

	can, out, err := Install(r.config, compile(t, r.config, wasm), r.env(), []byte("init"))
	if can == nil {
		t.Fatalf("install: %v, error %v", out, err)
	}
	r.adopt(can)
	return r
}

// largeCounter returns counterWAT with enough data that it is no smallModule.
func largeCounter(t *testing.T) []byte {
	padding := `(data "` + strings.Repeat("x", smallModule) + `")`
	return wat(t, strings.Replace(counterWAT, "(memory 1 10)", "(memory 1 10)"+padding, 1))
}

// TestFallbackToCranelift: a feature that Winch lacks changes the compiler, and not the outcome.
func TestFallbackToCranelift(t *testing.T) {
	needWinch(t)
	for _, c := range []struct {
		name, declarations, code string
		onWinch                  bool
	}{
		{name: "plain", onWinch: true},
		{name: "tail call", declarations: "(func $g) (func $f (return_call $g))", code: "(call $f)"},
		{name: "externref local", declarations: "(func $f (local externref))", code: "(call $f)"},
		{name: "externref parameter", declarations: "(func $f (param externref))", code: "(call $f (ref.null extern))"},
		{name: "externref table", declarations: "(table 1 externref)", code: "(drop (table.get 0 (i32.const 0)))"},
		{name: "externref operand", code: "(drop (ref.is_null (ref.null extern)))"},
	} {
		t.Run(c.name, func(t *testing.T) {
			wasm := wat(t, "(module "+imports()+"(memory 1)"+c.declarations+
				`(func (export "canister_update f") `+c.code+"(call $msg_reply)))")
			reference := install(t, plainSetup(), wasm).update("f", "")
			want(t, reference, Replied, "")

			for _, level := range []OptLevel{OptBaseline, OptTiered} {
				config := EngineConfig{OptLevel: level, Warmup: time.Hour, CacheDir: t.TempDir()}
				r := installOn(t, config, memstore.TrackerCompare, wasm)
				if got := r.update("f", ""); !reflect.DeepEqual(got, reference) || r.onWinch() != c.onWinch {
					t.Errorf("%s: %v, on Winch: %v; want %v, %v", level, got, r.onWinch(), reference, c.onWinch)
				}
			}
		})
	}
}

// TestSwitchAtAnyMessage: outcomes and roots do not depend on the message before which a canister changes its code.
func TestSwitchAtAnyMessage(t *testing.T) {
	needWinch(t)
	const messages = 12
	wasm, cache := wat(t, scribbleWAT), t.TempDir()
	trackers := memstore.Trackers()

	for at := range messages {
		tracker := trackers[at%len(trackers)]
		t.Run(fmt.Sprintf("%d/%s", at, tracker), func(t *testing.T) {
			reference := install(t, plainSetup(), wasm)
			r := installOn(t, EngineConfig{OptLevel: OptTiered, Warmup: time.Hour, CacheDir: cache}, tracker, wasm)
			random := rand.New(rand.NewPCG(uint64(at), 1))

			for i := range messages {
				if i == at {
					if err := r.config.Engine.optimize(r.module, source{program: r.module.Program}); err != nil {
						t.Fatal(err)
					}
				}

				arg := make([]byte, 1+random.IntN(20))
				for j := range arg {
					arg[j] = byte(random.IntN(6))
				}
				var got Outcome
				run := func() error {
					got = r.update("run", string(arg))
					return nil
				}
				if i%2 == 0 {
					_ = run()
				} else if err := r.Together(run); err != nil {
					t.Fatal(err)
				}

				expected := reference.update("run", string(arg))
				if got.Status == MethodNotFound || !reflect.DeepEqual(got, expected) || r.root() != reference.root() {
					t.Fatalf("message %d: %v, want %v; equal roots: %v", i, got, expected, r.root() == reference.root())
				}
				if r.onWinch() != (i < at) {
					t.Fatalf("message %d ran on Winch: %v", i, r.onWinch())
				}
			}
		})
	}
}

// lockedBuffer is a log that the background compilation writes.
type lockedBuffer struct {
	sync.Mutex
	bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.Buffer.Write(p)
}

// watchCode returns a function that reports whether the process still has the code at its address.
func watchCode(t *testing.T, code *nativeCode) (isMapped func() bool) {
	image := compiledImage(code.compiled)
	address, original := int64(reflect.ValueOf(image).Pointer()), bytes.Clone(image)
	memory, err := os.Open("/proc/self/mem")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { memory.Close() })

	return func() bool {
		now := make([]byte, len(original))
		_, err := memory.ReadAt(now, address)
		return err == nil && bytes.Equal(now, original)
	}
}

// TestTiering follows a module of OptTiered from an empty cache to a restart.
func TestTiering(t *testing.T) {
	needWinch(t)
	wasm := largeCounter(t)
	var log lockedBuffer
	config := EngineConfig{OptLevel: OptTiered, CacheDir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(&log, nil))}
	plainSetup().config(t) // the shared engine must not begin in the bubble

	synctest.Test(t, func(t *testing.T) {
		if installOn(t, config, memstore.TrackerCompare, wat(t, counterWAT)).onWinch() {
			t.Error("a small module starts on Winch")
		}

		r := installOn(t, config, memstore.TrackerCompare, wasm)
		want(t, r.update("inc", ""), Replied, le32(1))
		want(t, r.query("get", ""), Replied, le32(2))
		if !r.onWinch() {
			t.Fatal("a large module does not start on Winch")
		}

		winchIsMapped := watchCode(t, r.live.code)

		// Another process is compiling the module, and gives up.
		e := r.config.Engine
		lock, err := fsutil.TryLock(e.cacheFile(e.optimizing, r.module.Program).lockPath(), 0o644)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * defaultWarmup)
		synctest.Wait()
		if want(t, r.update("inc", ""), Replied, le32(2)); !r.onWinch() {
			t.Error("the module was compiled despite the lock")
		}
		lock.Close()
		time.Sleep(lockRetry)
		synctest.Wait()

		want(t, r.update("inc", ""), Replied, le32(3))
		if !winchIsMapped() {
			t.Fatal("Winch's code is gone, although the idle instance for queries has it")
		}
		want(t, r.query("get", ""), Replied, le32(4))
		if winchIsMapped() {
			t.Error("Winch's code stays in memory after its last instance")
		}
		if r.onWinch() || r.queries.idle[0].code != r.live.code || len(r.queries.idle) != 1 {
			t.Error("an instance still has Winch's code")
		}
		if !strings.Contains(log.String(), "module optimized") {
			t.Errorf("log: %s", log.String())
		}

		restarted := installOn(t, config, memstore.TrackerCompare, wasm)
		if restarted.onWinch() || restarted.config.Engine.Compiled() != 0 {
			t.Error("the next start does not use the cached code of Cranelift")
		}
	})
}

// TestClosedEngineLeavesTheCacheAlone: the folder may be removed, or belong to the next process, once Close has returned.
func TestClosedEngineLeavesTheCacheAlone(t *testing.T) {
	needWinch(t)
	dir := t.TempDir()
	e, err := NewEngine(EngineConfig{OptLevel: OptTiered, Warmup: time.Hour, CacheDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	m := compile(t, Config{Engine: e, Limits: DefaultLimits()}, wat(t, counterWAT))
	e.Close()
	before, _ := os.ReadDir(dir)

	err = e.optimize(m, source{program: m.Program})
	if after, _ := os.ReadDir(dir); err != errClosed || len(after) != len(before) {
		t.Errorf("error %v, files %v; want %v, %v", err, after, errClosed, before)
	}
}

// TestCacheMisses: a simulation repeats a run that had a miss, so only work that a second run saves may count.
func TestCacheMisses(t *testing.T) {
	dir := t.TempDir()
	tailCall := wat(t, "(module (func $g) (func (return_call $g)))")
	invalid := wat(t, "(module (func (result i32) i64.const 0))")

	for _, misses := range []uint64{2, 0} {
		e, err := NewEngine(EngineConfig{OptLevel: OptBaseline, CacheDir: dir})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close()
		c := Config{Engine: e, Limits: DefaultLimits()}
		compile(t, c, wat(t, counterWAT))
		compile(t, c, tailCall)

		p, err := c.Prepare(invalid)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := e.Compile(p); refusal(err) == "" {
			t.Errorf("got %v, want a refusal", err)
		}
		if e.CacheMisses() != misses {
			t.Errorf("%d misses, want %d", e.CacheMisses(), misses)
		}
	}
}
