package canister

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// deferredSums returns a function $r that adds up the results of many calls, and recurses before it uses the sum. The
// optimiser moves the additions behind the recursive call, so every result stays in the frame.
func deferredSums(typ string, results, calls int) string {
	step := "call $v " + strings.Repeat(typ+".add ", results)
	return fmt.Sprintf(`(global $g (mut %[1]s) (%[1]s.const 1)) (global $calls (export "calls") (mut i32) (i32.const 0))
	  (func $v (result%[2]s) %[3]s)
	  (func $r (result %[1]s) (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
	    global.get $g %[4]s call $r %[1]s.add)
	  (func $f (export "canister_update f") (export "canister_query q") call $r global.set $g)`,
		typ, strings.Repeat(" "+typ, results), strings.Repeat("global.get $g ", results), strings.Repeat(step, calls))
}

// largeFrames needs more native stack than a thread has, if it is optimised.
func largeFrames(t *testing.T, results, calls int) []byte {
	return wat(t, "(module "+imports()+"(memory 1)"+deferredSums("f64", results, calls)+`
	  (func (export "canister_update ok") (call $msg_reply)))`)
}

// TestLargeFramesReachTheCountedLimit: such recursions once reached the engine's limit first, which stopped every
// replica.
func TestLargeFramesReachTheCountedLimit(t *testing.T) {
	for name, wasm := range map[string][]byte{
		"f64":           largeFrames(t, 1, 400),
		"f64-8-results": largeFrames(t, 8, 20),
		"i64-8-results": wat(t, "(module "+imports()+deferredSums("i64", 8, 400)+
			`(func (export "canister_update ok") (call $msg_reply)))`),
	} {
		t.Run(name, func(t *testing.T) {
			var outcomes []Outcome
			for _, engine := range []EngineConfig{{OptLevel: OptNone}, {OptLevel: OptSpeed, CallPath: CallStock},
				{OptLevel: OptBaseline}} {
				s := plainSetup()
				s.engine, s.limits = engine, DefaultLimits()
				r := install(t, s, wasm)
				outcomes = append(outcomes, r.update("f", ""))
				want(t, r.query("q", ""), Trapped, textStackExhausted)
				want(t, r.update("ok", ""), Replied, "")
			}
			want(t, outcomes[0], Trapped, textStackExhausted)
			if !reflect.DeepEqual(outcomes[0], outcomes[1]) || !reflect.DeepEqual(outcomes[0], outcomes[2]) {
				t.Errorf("unoptimised, optimised and baseline: %v", outcomes)
			}
		})
	}
}

// TestGeneratedFrames runs generated recursions at every level, to a small depth and without end. LOCKSTEP_PROGRAMS is
// how many modules are run, LOCKSTEP_SEED the only one.
func TestGeneratedFrames(t *testing.T) {
	longtest.Require(t, "fills hundreds of megabytes of stack")
	first, programs := generatedSeeds(8)
	ownStacks := 0
	for seed := first; seed < first+uint64(programs); seed++ {
		t.Run(fmt.Sprintf("LOCKSTEP_SEED=%d", seed), func(t *testing.T) {
			wasm := wat(t, generateFrames(rand.New(rand.NewPCG(seed, 15))))
			var unoptimised []Outcome
			for _, level := range levels {
				s := plainSetup()
				s.engine.OptLevel, s.limits = level, DefaultLimits()
				r := install(t, s, wasm)
				got := []Outcome{r.update("recurse", le32(100)), r.update("recurse", le32(math.MaxInt32))}
				want(t, got[1], Trapped, textStackExhausted)
				if level == OptNone {
					unoptimised = got
				}
				if got[0].Status != Replied || !reflect.DeepEqual(got, unoptimised) {
					t.Errorf("level %s: %v, unoptimised: %v", level, got, unoptimised)
				}
				if r.module.code().ownStack() > 0 {
					ownStacks++
				}
			}
		})
	}
	t.Logf("%d of %d compiled modules had a stack of their own", ownStacks, programs*len(levels))
	if programs > 1 && ownStacks == 0 {
		t.Error("the modules are too tame")
	}
}

// TestFrameSizesAreExact compares the size that is read from the code with the depth at which the engine's stack ends.
func TestFrameSizesAreExact(t *testing.T) {
	longtest.Require(t, "compiles large functions")
	t.Run("cranelift", func(t *testing.T) { checkFrameSizes(t, cranelift) })
	t.Run("winch", func(t *testing.T) {
		needWinch(t)
		checkFrameSizes(t, winch)
	})
}

func checkFrameSizes(t *testing.T, compiler wasmtime.Strategy) {
	const stack = 8 << 20
	config := EngineConfig{}.backend(compiler)
	config.stackBytes = stack
	e, err := newBackend(config)
	if err != nil {
		t.Fatal(err)
	}
	defer e.close()
	for _, calls := range []int{1, 40, 600, 2200} { // each size has another form of the stack check on some CPU
		m, err := wasmtime.NewModule(e.engine, wat(t, "(module "+deferredSums("f64", 1, calls)+")"))
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		frames, err := frameSizes(compiledImage(m), compiler)
		if err != nil || len(frames) != 3 || frames[1] == 0 {
			t.Fatalf("%d calls: frames %v, error %v", calls, frames, err)
		}
		store := wasmtime.NewStore(e.engine)
		defer store.Close()
		in, err := wasmtime.NewInstance(store, m, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = in.GetFunc(store, "canister_update f").Call(store)
		used := int(in.GetExport(store, "calls").Global().Get(store).I32()) * int(frames[1])
		if slack := 4096 + int(frames[1]); used > stack || used < stack-slack {
			t.Errorf("%d calls: frames of %d bytes fill %d bytes, want %d: %v", calls, frames[1], used, stack, err)
		}
	}
}

// TestStackChecksAreDecoded has the first bytes of compiled functions, so that all decoders are tested on every CPU.
func TestStackChecksAreDecoded(t *testing.T) {
	const (
		amd, arm         = "554889e5 4c8b5708 4d8b5218", "fd7bbfa9 fd030091 508040f8 108241f8" // up to the loads
		armCheck, armAdd = "ff6330eb e3c11854", "1062318b ff6330eb"
		unknown          = math.MaxUint32
	)
	for _, c := range []struct {
		name   string
		decode frameDecoder
		code   string
		want   uint32
	}{
		{"amd64 leaf", frameAMD64, "554889e5 c5fb104730 4889ec5dc3", 0},
		{"amd64 byte", frameAMD64, amd + "4983c240 4c3bd4", 64},
		{"amd64 long", frameAMD64, amd + "4981c2b0250000 4c3bd4", 9648},
		{"amd64 two checks", frameAMD64, amd + "4c3bd4 0f873f370300 4981c2702c0100 4c3bd4", 76912},
		{"amd64 unknown addition", frameAMD64, amd + "4d01c2 4c3bd4", unknown},
		{"amd64 unknown limit", frameAMD64, "554889e5 4c8b5708 4d8b5220 4983c240 4c3bd4", unknown},
		{"amd64 Winch's check", frameWinchAMD64, "554889e5 4c8b5f08 4d8b5b18 4981c320000000 4c3bdc", 48},
		{"amd64 Winch, many results", frameWinchAMD64, "554889e5 4c8b5e08 4d8b5b18 4981c340010000 4c3bdc", 336},
		{"amd64 Winch without a check", frameWinchAMD64, "554889e5 c5fb104730 4889ec5dc3", unknown},
		{"amd64 Winch, cut", frameWinchAMD64, "554889e5 4c8b5f08 4d8b5b18 4981c32000", unknown},
		{"amd64 Cranelift's check as Winch's", frameWinchAMD64, amd + "4981c2b0250000 4c3bd4", unknown},
		{"arm64 unknown addition", frameARM64, arm + "1002118b ff6330eb", unknown},
		{"arm64 leaf", frameARM64, "fd7bbfa9 fd030091 401840fd fd7bc1a8 c0035fd6", 0},
		{"arm64 add", frameARM64, arm + "10c20a91 ff6330eb", 688},
		{"arm64 shifted add", frameARM64, arm + "100e4091 ff6330eb", 3 << 12},
		{"arm64 movz", frameARM64, arm + "11b684d2" + armAdd, 9648},
		{"arm64 shifted movz", frameARM64, arm + armCheck + "5100a0d2" + armAdd, 2 << 16},
		{"arm64 orr", frameARM64, arm + armCheck + "f1337cb2" + armAdd, 0x1fff0},
		{"arm64 paciasp, movk", frameARM64, "3f2303d5" + arm + armCheck + "11908552 3100a072" + armAdd, 76928},
	} {
		code, err := hex.DecodeString(strings.ReplaceAll(c.code, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		got, ok := c.decode(code)
		if !ok {
			got = unknown
		}
		if got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

// TestHostCallsFromAnOwnStack: Go's runtime crashes if a callback grows its goroutine's stack or collects garbage
// while it is on a stack that the runtime does not know.
func TestHostCallsFromAnOwnStack(t *testing.T) {
	r := install(t, plainSetup(), wat(t, "(module "+imports()+`(memory 1) (data (i32.const 0) "deep")`+
		deferredSums("f64", 8, 20)+`
	  (func $down (param i32)
	    (if (local.get 0) (then (call $down (i32.sub (local.get 0) (i32.const 1)))))
	    (call $debug_print (i32.const 0) (i32.const 4)))
	  (func (export "canister_update print") (call $down (i32.const 2)) (call $msg_reply))
	  (func (export "canister_update trap") (call $trap (i32.const 0) (i32.const 4))))`))
	if r.module.code().ownStack() <= program.NativeStackBytes {
		t.Fatal("the module runs on the thread's stack")
	}
	env, lines := r.env(), 0
	env.Log = func(string) { lines++; runtime.GC() }
	if out, err := r.Update(env, Message{Method: "print"}); err != nil || out.Status != Replied || lines != 3 {
		t.Errorf("%v after %d lines, error %v", out, lines, err)
	}
	if out := r.update("trap", ""); out.Status != Trapped || !strings.Contains(out.Text, "deep") {
		t.Errorf("got %v, want the trap's text", out)
	}
}

// tightChild is set in the process in which the test below lowers a limit.
const tightChild = "LOCKSTEP_TEST_TIGHT_HOST"

// TestNoRoomForAnOwnStack: a host that cannot map the stack still runs the module, and a failure names the limit.
func TestNoRoomForAnOwnStack(t *testing.T) {
	if os.Getenv(tightChild) == "" {
		c := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNoRoomForAnOwnStack$")
		c.Env = append(os.Environ(), tightChild+"=1")
		if out, err := c.CombinedOutput(); err != nil {
			t.Errorf("%v\n%.2000s", err, out)
		}
		return
	}
	s := plainSetup()
	s.limits = DefaultLimits()
	wasm, cache := largeFrames(t, 8, 20), t.TempDir()
	mapped, unmapped := &rig{t: t, config: s.config(t)}, &rig{t: t, config: s.config(t)}
	for _, r := range []*rig{mapped, unmapped} {
		var err error
		if r.config.Engine, err = NewEngine(EngineConfig{CacheDir: cache}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.config.Engine.Close)
		if r == unmapped {
			idleThreads(runtime.GOMAXPROCS(0) + 8) // the stack of a new thread would not fit either
			limitData(t, 48<<20)
		}
		can, out, err := Install(r.config, compile(t, r.config, wasm), r.env(), nil)
		if can == nil {
			t.Fatalf("install: %v, error %v", out, err)
		}
		r.adopt(can)
	}
	want(t, unmapped.update("ok", ""), Replied, "")
	for r, method := range map[*rig]string{unmapped: "f", mapped: "ok"} {
		out, err := r.Update(r.env(), Message{Method: method})
		if err == nil || !strings.Contains(err.Error(), "ulimit -d") {
			t.Errorf("%s: %v, error %v; want a host failure that names the limit", method, out, err)
		}
	}
}

// idleThreads makes the runtime start n threads, and leaves them to it.
func idleThreads(n int) {
	var locked, unlocked sync.WaitGroup
	locked.Add(n)
	for range n {
		unlocked.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		})
	}
	unlocked.Wait()
}

// limitData lets the process map only so many more writable bytes.
func limitData(t *testing.T, more uint64) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	kib, err := strconv.ParseUint(string(regexp.MustCompile(`VmData:\s*(\d+)`).FindSubmatch(status)[1]), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	limit := kib<<10 + more
	if err := syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: limit, Max: limit}); err != nil {
		t.Fatal(err)
	}
}
