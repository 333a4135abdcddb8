//go:build cgo

package preflight

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// shapes is a state machine that runs testdata/shapes.
type shapes struct {
	t       *testing.T
	machine *fsm.Machine
	module  []byte
	index   uint64
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func startShapes(t *testing.T) *shapes {
	longtest.Require(t, "it builds a Go package, and upgrades large states")
	dir := t.TempDir()
	err := cmp.Or(os.CopyFS(dir, os.DirFS("testdata/shapes")),
		os.WriteFile(dir+"/go.mod", []byte("module shapes\ngo 1.24\n"), 0o666))
	if err != nil {
		t.Fatal(err)
	}
	built := must(gobuild.Build(t.Context(), dir, gobuild.Options{Cache: testcache.Builds()}))

	engine := must(canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules(), OptLevel: canister.OptBaseline}))
	t.Cleanup(engine.Close)
	s := &shapes{t: t, machine: must(fsm.New(fsm.Config{Engine: engine})), module: built.Wasm}
	t.Cleanup(func() { s.machine.Close() })

	s.apply(fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message().WithSecret([32]byte{1}))
	s.change(fsm.KindInstall)
	return s
}

func (s *shapes) apply(msg fsm.Message) fsm.Result {
	s.t.Helper()
	s.index++
	result := must(s.machine.ApplyRound(s.index, &fsm.Round{Time: 1e18, Messages: []fsm.Message{msg}})).Results[0]
	if result.Status != fsm.StatusReplied {
		s.t.Fatalf("%s: %s: %s", msg.Kind, result.Status, result.Text)
	}
	return result
}

func (s *shapes) change(kind fsm.Kind) fsm.Result {
	return s.apply(fsm.Message{Kind: kind, Canister: "app", Module: s.module, Arg: []byte("DIDL\x00\x00")})
}

func (s *shapes) fill(field string, n int) {
	arg := must(candid.Encode(fmt.Sprintf("(%q, %d : int64)", field, n), nil))
	s.apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "app", Method: "fill", Arg: arg})
}

func (s *shapes) census() gostate.Census {
	view := must(s.machine.View(s.t.Context(), fsm.NewestRound))
	defer view.Release()
	return recount(nil, view, s.machine.Status().Canisters[0]).heap
}

// Loaded strings point into the saved form, which therefore stays in the heap. It counts only for them.
func TestSavedFormIsNotCounted(t *testing.T) {
	s := startShapes(t)
	for name, fields := range map[string]map[string]int{
		"bytes and one string": {"files": 48, "texts": 1},
		"bytes under keys":     {"values": 100_000},
		"strings":              {"texts": 100_000},
		"half of each":         {"files": 24, "texts": 100_000},
	} {
		s.change(fsm.KindReinstall)
		for field, n := range fields {
			s.fill(field, n)
		}

		before := s.census().Bytes
		s.change(fsm.KindUpgrade)
		if after := s.census().Bytes; after < before*3/4 || after > before*9/8 {
			t.Errorf("%s: the heap had %d MiB, and has %d MiB after the upgrade", name, before>>20, after>>20)
		}
	}
}

// The warning comes at half of the limit, so the estimate must never be below half of the truth.
func TestEstimateOfFuel(t *testing.T) {
	s := startShapes(t)
	for field, n := range map[string]int{
		"texts": 100_000, "orders": 50_000, "list": 300_000, "counters": 300_000, "points": 300_000, "files": 64,
		"values": 100_000,
	} {
		s.change(fsm.KindReinstall)
		s.fill(field, n)
		p := sizedProgram{heap: s.census()}

		used := s.change(fsm.KindUpgrade).Fuel
		ratio := float64(p.fuel()) / float64(used)
		t.Logf("%s: %+v, %d units of fuel, estimate %.2f times that", field, p.heap, used, ratio)
		if ratio < 0.7 || ratio > 2 {
			t.Errorf("%s: the estimate is %.2f times the fuel", field, ratio)
		}
	}
}

func TestWarningFollowsStateAndLimits(t *testing.T) {
	s := startShapes(t)
	var log bytes.Buffer
	w := &sizeWatcher{machine: s.machine, logger: slog.New(slog.NewTextHandler(&log, nil))}
	want := func(when, text string) {
		t.Helper()
		if got := w.poll(t.Context())[1].warning; (got == "") != (text == "") || !strings.Contains(got, text) {
			t.Errorf("%s: warning %q, want %q", when, got, text)
		}
	}
	limit := func(change string) { s.apply(fsm.Message{Kind: fsm.KindLimits, Canister: "app", Arg: []byte(change)}) }

	limit("StableBytes=134217728")
	s.fill("files", 40)
	want("below half", "")
	s.fill("files", 40)
	want("above half", "an upgrade can keep about 128 MiB")
	want("at the next poll", "an upgrade can keep about 128 MiB")
	if n := strings.Count(log.String(), "level=WARN"); n != 1 {
		t.Errorf("%d warnings in the log, want one: %s", n, &log)
	}

	limit("StableBytes=1073741824")
	want("with a higher limit", "")
	if w.counts[1].isOld {
		t.Error("a module of this release counts as an old one")
	}
	var packed bytes.Buffer
	zipper := gzip.NewWriter(&packed)
	must(zipper.Write(s.module))
	if err := zipper.Close(); err != nil || !savesInParts(packed.Bytes()) {
		t.Errorf("the gzipped module counts as an old one (%v)", err)
	}
	limit("InstallFuel=10000000")
	want("with little fuel", "cluster limits --program app InstallFuel=")
}
