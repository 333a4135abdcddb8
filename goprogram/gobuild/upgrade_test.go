//go:build cgo

package gobuild

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

var (
	typeSeed   = flag.Uint64("type-seed", 1, "the seed of the state types that TestUpgrade generates")
	valueSeeds = flag.Int("value-seeds", 5, "the number of values that TestUpgrade generates")
	entries    = flag.Int("entries", 10_000, "the size of the maps and the list whose fuel TestUpgrade measures")
)

// typeGenerator generates Go source for state types.
type typeGenerator struct {
	*rand.Rand
	current int // the struct being declared, which can contain only earlier ones
}

const generatedStructs = 24

func (g *typeGenerator) pick(words string) string {
	list := strings.Fields(words)
	return list[g.IntN(len(list))]
}

// typ returns a type that nests at most depth times. It can name the first structs of the generated structs.
func (g *typeGenerator) typ(depth, structs int) string {
	switch n := g.IntN(12); {
	case n < 3 && structs > 0:
		return fmt.Sprint("t", g.IntN(structs))
	case n < 5 || depth == 0:
		return g.pick("bool int int int int8 uint16 int32 uint64 byte float32 float64 complex128 string string struct{} " +
			"time.Time time.Duration big.Int key any any")
	case n < 7:
		return "*" + g.typ(depth-1, generatedStructs)
	case n < 9:
		return "[]" + g.typ(depth-1, generatedStructs)
	case n < 10:
		return fmt.Sprintf("map[%s]%s", g.pick("int8 string *key [2]byte pair[bool,string] struct{}"),
			g.typ(depth-1, generatedStructs))
	case n < 11:
		return fmt.Sprintf("[%d]%s", g.IntN(4), g.typ(depth-1, structs))
	}
	return fmt.Sprintf("pair[%s, %s]", g.typ(depth-1, 0), g.typ(0, 0))
}

// generateTypes returns a file that declares the type generated.
func generateTypes(seed uint64) string {
	g := &typeGenerator{Rand: rand.New(rand.NewPCG(seed, 0))}
	file, root := "package upgraded\nimport (\"math/big\"; \"time\")\nvar _, _ = big.NewInt, time.Now\n", ""
	for ; g.current < generatedStructs; g.current++ {
		file += fmt.Sprintf("type t%d struct {\n", g.current)
		if g.current > 0 && g.IntN(4) == 0 {
			file += fmt.Sprintf("%st%d\n", strings.Repeat("*", g.IntN(2)), g.IntN(g.current))
		}
		for i := range 1 + g.IntN(5) {
			file += fmt.Sprintf("%s%d %s\n", g.pick("f f F"), i, g.typ(2, min(g.current, 8)))
		}
		file += "}\n"
		root += fmt.Sprintf("v%d t%[1]d; p%[1]d *t%[1]d; s%[1]d []t%[1]d\n", g.current)
	}
	return file + "type generated struct {\n" + root + "}\n"
}

// upgraded runs a package, usually testdata/upgraded with generated types.
type upgraded struct {
	*testing.T
	module   workload.Module
	machine  *fsm.Machine
	index    uint64
	warnings []string // of the build
}

func newUpgraded(t *testing.T) *upgraded {
	u, dir := &upgraded{T: t}, t.TempDir()
	u.check(os.CopyFS(dir, os.DirFS("testdata/upgraded")))
	u.check(os.WriteFile(dir+"/go.mod", []byte("module upgraded\ngo 1.24\nrequire example.com/tree.v2 v1.0.0\n"), 0o666))
	u.check(os.WriteFile(dir+"/types.go", []byte(generateTypes(*typeSeed)), 0o666))
	return startProgram(t, dir, canister.OptBaseline)
}

// startProgram builds the package in dir, and returns a state machine that has not installed it yet.
func startProgram(t *testing.T, dir string, level canister.OptLevel) *upgraded {
	built, err := Build(t.Context(), dir, Options{Cache: testcache.Builds()})
	if err != nil {
		t.Fatal(err)
	}
	return startModule(t, built, level)
}

// startModule is startProgram for a package that is built.
func startModule(t *testing.T, built *Module, level canister.OptLevel) *upgraded {
	u := &upgraded{T: t, warnings: built.Warnings}
	var err error
	u.module, err = workload.ParseModule("upgraded", built.Wasm)
	u.check(err)
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules(), OptLevel: level})
	u.check(err)
	t.Cleanup(engine.Close)
	u.machine, err = fsm.New(fsm.Config{Engine: engine})
	u.check(err)
	t.Cleanup(func() { u.machine.Close() })
	return u
}

func (u *upgraded) check(err error) {
	if u.Helper(); err != nil {
		u.Fatal(err)
	}
}

// apply runs a message in a round of its own, a second after the last. Its status and text must match want.
func (u *upgraded) apply(m fsm.Message, want string) fsm.Result {
	u.Helper()
	u.index, m.Canister = u.index+1, "upgraded"
	round, err := u.machine.ApplyRound(u.index, &fsm.Round{Time: int64(u.index) * 1e9, Messages: []fsm.Message{m}})
	u.check(err)
	r := round.Results[0]
	if got := fmt.Sprintf("%s: %s", r.Status, r.Text); !regexp.MustCompile(want).MatchString(got) {
		u.Fatalf("%v %s: got %s, want %s", m.Kind, m.Method, got, want)
	}
	return r
}

func (u *upgraded) encode(text string, types []*candid.Type) []byte {
	arg, err := candid.Encode(text, types)
	u.check(err)
	return arg
}

func (u *upgraded) call(method string, args ...any) string {
	u.Helper()
	m := u.module.Interface.Methods[method]
	arg := u.encode("("+fmt.Sprint(args...)+")", m.Args)
	r := u.apply(fsm.Message{Kind: fsm.KindUpdate, Method: method, Arg: arg}, "^replied")
	reply, err := candid.DecodeAs(r.Reply, m.Results, nil)
	u.check(err)
	return strings.Trim(reply, `()"`)
}

func (u *upgraded) expect(method, want string) {
	if u.Helper(); u.call(method) != want {
		u.Fatalf("%s returns %s, want %s", method, u.call(method), want)
	}
}

func (u *upgraded) change(kind fsm.Kind) fsm.Message {
	return fsm.Message{Kind: kind, Module: u.module.Installation().Module}
}

func (u *upgraded) install(kind fsm.Kind) {
	m := u.change(kind)
	m.Arg = u.encode(`("first")`, nil)
	u.apply(m, "^replied")
}

func (u *upgraded) reinstall(name string) {
	m := u.change(fsm.KindReinstall)
	m.Arg = u.encode(`("`+name+`")`, nil)
	u.apply(m, "^replied")
}

func (u *upgraded) upgrade() fsm.Result {
	u.Helper()
	return u.apply(u.change(fsm.KindUpgrade), "^replied")
}

// TestUpgrade has subtests since they share a module, whose compilation takes seconds.
func TestUpgrade(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	u := newUpgraded(t)
	u.install(fsm.KindInstall)
	for _, test := range []struct {
		name string
		run  func()
	}{
		{"generated", u.keepsGeneratedValues},
		{"new", u.repeatsNew},
		{"containers", u.keepsContainers},
		{"refused", u.refusesLoss},
		{"variables", u.watchesVariables},
		{"replies", u.keepsReplies},
		{"fuel", u.fitsFuel},
	} {
		t.Run(test.name, func(t *testing.T) {
			u.T = t
			u.install(fsm.KindReinstall)
			test.run()
		})
	}
}

func (u *upgraded) keepsGeneratedValues() {
	for seed := range *valueSeeds {
		u.call("fill", seed)
		before := u.call("dump")
		u.upgrade()
		if after := u.call("dump"); after != before || !strings.Contains(before, "&#") {
			same := 0
			for same < min(len(before), len(after)) && before[same] == after[same] {
				same++
			}
			u.Fatalf("value %d changed from %.200s\nto %.200s\nrepeat: LOCKSTEP_LONG=1 go test ./goprogram/gobuild -run "+
				"TestUpgrade/generated -type-seed %d -value-seeds %d", seed, before[same:], after[same:], *typeSeed, seed+1)
		}
	}
}

func (u *upgraded) repeatsNew() {
	source := rand.NewPCG(1, 2)
	u.call("start")
	for _, step := range []struct{ arg, name, age string }{
		{arg: `()`, name: "first", age: "2s true"},
		{arg: `("second")`, name: "second", age: "6s true"},
		{arg: `()`, name: "second", age: "10s true"},
	} {
		m := u.change(fsm.KindUpgrade)
		m.Arg = u.encode(step.arg, nil)
		u.apply(m, "^replied")
		u.expect("age", step.age)
		u.expect("name", step.name)
		u.expect("random", fmt.Sprint(source.Uint64(), " : nat64")) // a skipped field uses a saved one
	}
}

func (u *upgraded) keepsContainers() {
	u.call("use", 2)
	u.call("use", 3)
	u.upgrade()
	u.call("use", 2)
	u.expect("recent", "4 9")
}

func (u *upgraded) refusesLoss() {
	const noState = "trapped: .*has saved no state.*reinstall"
	skip := u.change(fsm.KindUpgrade)
	skip.SkipPreUpgrade = true
	u.apply(skip, noState) // stable memory is empty
	u.upgrade()
	u.call("add_nodes", 1)
	u.apply(skip, noState) // it had an earlier state
	u.expect("sizes", "0 0 1")

	foreign, err := canister.ParseWAT([]byte(`(module (memory (export "memory") 1))`))
	u.check(err)
	u.apply(fsm.Message{Kind: fsm.KindUpgrade, Module: foreign}, "^replied")
	u.apply(u.change(fsm.KindUpgrade), noState) // it has the state from before the other module

	u.install(fsm.KindReinstall)
	u.call("hold")
	u.apply(u.change(fsm.KindUpgrade), "trapped: .*State.Mutex, a sync.Mutex, is in use")
}

func (u *upgraded) watchesVariables() {
	for range 2 {
		u.expect("read_variables", "all 9 true 2 b")
		u.upgrade()
	}
	for method, want := range map[string]string{
		"put_through_interface": "the package variable upgraded.store has changed",
		"copy_into_map":         "the package variable upgraded.seen has changed",
		"send":                  "the package variable upgraded.queue has changed",
		"sort":                  "the package variable upgraded.order has changed",
		"change_singleton":      "the package variable upgraded.singleton has changed",
	} {
		u.install(fsm.KindReinstall)
		u.upgrade()
		u.call(method)
		u.apply(u.change(fsm.KindUpgrade), "trapped: .*kept: "+want+"[^;]*lockstep:drop upgraded")
	}
	for _, hook := range []string{"closure", "leaf", "wrapped", "method"} {
		u.Log("hook:", hook)
		u.reinstall(hook)
		u.upgrade()
		u.call("call_hook")
		u.apply(u.change(fsm.KindUpgrade), "trapped: .*the package variable upgraded.hooks has changed")
	}

	u.install(fsm.KindReinstall)
	u.call("keep_sentinel")
	u.upgrade()
	u.expect("rights", "all")
}

// fitsFuel checks that a million entries would fit into the default limit.
func (u *upgraded) fitsFuel() {
	for method, sizes := range map[string]string{"add_leases": "%d 0 0", "add_holders": "0 %d 0", "add_nodes": "0 0 %d"} {
		u.install(fsm.KindReinstall)
		empty := u.upgrade().Fuel
		for left := *entries; left > 0; left -= 100_000 {
			u.call(method, min(left, 100_000))
		}
		fuel := u.upgrade().Fuel
		each := (fuel - empty) / uint64(*entries)
		u.Logf("%s: %d fuel in all, %d without entries, %d for each", method, fuel, empty, each)
		if empty+each*1e6 > fsm.NewestLimits().Canister.InstallFuel {
			u.Errorf("%s: a million entries would run out of fuel", method)
		}
		u.expect("sizes", fmt.Sprintf(sizes, *entries))
	}
}
