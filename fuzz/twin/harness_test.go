package twin

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

const mixedDir = "testdata/mixed"

// All tests share one build and one engine, which compiles it once.
var (
	mixedModule  = moduleOf(mixedDir)
	sharedEngine = sync.OnceValues(func() (*canister.Engine, error) {
		return canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules(), OptLevel: canister.OptBaseline})
	})
)

// moduleOf returns a function that builds the package in dir once.
func moduleOf(dir string) func() (workload.Module, error) {
	return sync.OnceValues(func() (workload.Module, error) {
		built, err := gobuild.Build(context.Background(), dir,
			gobuild.Options{Cache: testcache.Builds(), Twins: true, Cover: true})
		if err != nil {
			return workload.Module{}, err
		}
		return workload.ParseModule("app", built.Wasm)
	})
}

// requireLongRule marks a test of a rule or a wording as long. The quick tests run with each version of Go, so they keep
// those that depend on its runtime: the sources, the layout of values, and stored sequences.
func requireLongRule(t *testing.T) {
	t.Helper()
	longtest.Require(t, "runs many twins")
}

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// mixedTarget returns the package mixed, created with New(bug).
func mixedTarget(t testing.TB, bug string) *runner.Target {
	return targetOf(t, mixedModule, fmt.Sprintf("(%q)", bug))
}

func targetOf(t testing.TB, module func() (workload.Module, error), arg string) *runner.Target {
	m, err := module()
	must(t, err)
	m.Arg, err = candid.Encode(arg, nil)
	must(t, err)
	target, err := runner.NewTarget(runner.Config{Canisters: []runner.Canister{{Module: m, ID: 1}},
		Cache: testcache.Modules()})
	must(t, err)
	return target
}

func mixedChecker(t testing.TB, bug string) *Checker { return checkerOf(t, mixedTarget(t, bug)) }

func checkerOf(t testing.TB, target *runner.Target) *Checker {
	programs, err := Programs(target, nil)
	must(t, err)
	engine, err := sharedEngine()
	must(t, err)
	c, err := programs[0].NewChecker(engine)
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	reuseTwins(t, c)
	return c
}

// idleTwins has the reinstalled machines of checkers that have ended, by module and argument.
var idleTwins sync.Map

// reuseTwins gives c the reinstalled machines of an earlier checker of its program, as if it went on with the same
// search. Installing them takes longer than most tests. Each use of a twin begins by restoring its initial state.
func reuseTwins(t testing.TB, c *Checker) {
	key := fmt.Sprint(c.app.Hash, c.app.Arg, c.app.Limits)
	if idle, ok := idleTwins.LoadAndDelete(key); ok {
		c.reinstalled = idle.(map[hooks.Settings]*machine)
	}

	t.Cleanup(func() {
		if _, hasOthers := idleTwins.LoadOrStore(key, c.reinstalled); !hasOthers {
			c.reinstalled = nil
		}
	})
}

// traceOf parses steps such as `put ("a"); wait 1h; range`.
func traceOf(t testing.TB, c *Checker, calls string) (trace *sequence.Trace) {
	text := "lockstep-fuzz 1\n"
	for call := range strings.SplitSeq(calls, "; ") {
		if !strings.HasPrefix(call, "wait") && call != "" {
			call = "user1 calls app." + call
		}
		text += strings.ReplaceAll(call, ";;", ";") + "\n"
	}
	s, err := c.target.Parse("the test's sequence", []byte(text))
	must(t, err)
	for _, step := range sequence.Renumbered(s.Steps) {
		trace = trace.Then(step)
	}
	return trace
}

// lineOf returns the place of the line in mixed.go that ends in a comment with the name.
func lineOf(t testing.TB, name string) string {
	source, err := os.ReadFile(mixedDir + "/mixed.go")
	must(t, err)
	before, _, found := strings.Cut(string(source), "// "+name+"\n")
	if !found {
		t.Fatalf("no line is marked with %s", name)
	}
	return fmt.Sprintf("mixed.go:%d", strings.Count(before, "\n")+1)
}

// textOf returns all that a user reads of a failure, or "" for none.
func textOf(v *runner.Failure) string {
	if v == nil {
		return ""
	}
	return v.Sentence() + "\n" + v.Story.Text()
}

func wantAll(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}
