package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

const (
	counterPath = "../testdata/canister/counter/counter.wat"
	storePath   = "testdata/store"
)

var scratch string

func TestMain(m *testing.M) {
	if childOf != "" {
		os.Exit(m.Run())
	}
	var err error
	if scratch, err = os.MkdirTemp("", "clustertest-test-"); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	cache := scratch
	if dir := testcache.Modules(); dir != "" {
		cache = filepath.Dir(dir)
	}
	os.Setenv(usercache.Variable, filepath.Join(cache, "clustertest"))
	code := m.Run()
	os.RemoveAll(scratch)
	os.Exit(code)
}

// counter returns the options of one quick run of the counter on a layer.
func counter(layer Layer) Options {
	return Options{Programs: []Program{{Path: counterPath}}, Seeds: 1, Duration: minDuration, Layer: layer}
}

var buildStore sync.Once

// store returns the program testdata/store with a bug, or without one for "". It is built once.
func store(t *testing.T, bug string) []Program {
	path := filepath.Join(scratch, "store.wasm")
	if childOf == "" {
		buildStore.Do(func() {
			m, err := readModule(t, storePath)
			if err == nil {
				err = os.WriteFile(path, m.Wasm, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
	}
	return []Program{{Path: path, Args: []any{bug}}}
}

// mustFail is like Run, but expects a failure that matches all patterns, and returns its text.
func mustFail(t *testing.T, o Options, test func(*Client), patterns ...string) string {
	t.Helper()
	return mustMatch(t, run(t, o, test, folders{cases: t.TempDir(), reports: t.TempDir()}), patterns...)
}

// newTestTester returns a tester that is closed when the test ends.
func newTestTester(t *testing.T, o Options, test func(*Client)) *tester {
	t.Helper()
	ts, err := newTester(t, o, test, folders{cases: t.TempDir(), reports: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := ts.close(); err != nil {
			t.Error(err)
		}
	})
	return ts
}

func mustMatch(t *testing.T, err error, patterns ...string) string {
	t.Helper()
	if err == nil {
		t.Fatal("the test has passed")
	}
	t.Log(err)
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(err.Error()) {
			t.Errorf("the failure does not match %s", p)
		}
	}
	return err.Error()
}

// onBothLayers runs f as a subtest for each layer.
func onBothLayers(t *testing.T, f func(*testing.T, Layer)) {
	for _, layer := range []Layer{NoRaft, Simulated} {
		t.Run(string(layer), func(t *testing.T) { f(t, layer) })
	}
}

// withoutShrinking saves the time of shrinking until the test ends.
func withoutShrinking(t *testing.T) {
	before := *shrinkFlag
	*shrinkFlag = 0
	t.Cleanup(func() { *shrinkFlag = before })
}
