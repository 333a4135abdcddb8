//go:build cgo

package defect_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// edits has the text that replaces each marked line of testdata/states.
var edits = map[string]string{
	"text":   `var ErrUnknown = errors.New("no such kind")`,
	"method": `func (s *State) Kind() string { return s.kind }`,
	"field":  `added int`,
	"New":    `if name == "" { return nil, errors.New("no name") }`,
}

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// build returns testdata/states with the named edits.
func build(t *testing.T, edited ...string) *workload.Module {
	longtest.Require(t, "compiles a Go module, with libraries from the module proxy")
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/states")))

	file := filepath.Join(dir, "states.go")
	source, err := os.ReadFile(file)
	check(t, err)
	for _, name := range edited {
		line := regexp.MustCompile(`(?m)^.*// edit: ` + name + `$`)
		if !line.Match(source) {
			t.Fatalf("no line is marked for the edit %q", name)
		}
		source = line.ReplaceAllLiteral(source, []byte(edits[name]))
	}
	check(t, os.WriteFile(file, source, 0o666))

	built, err := gobuild.Build(t.Context(), dir, gobuild.Options{Cache: testcache.Builds()})
	check(t, err)
	m, err := workload.ParseModule("states", built.Wasm)
	check(t, err)
	return &m
}

var uneditedModule *workload.Module

// unedited builds testdata/states once for all tests.
func unedited(t *testing.T) *workload.Module {
	if uneditedModule == nil {
		uneditedModule = build(t)
	}
	return uneditedModule
}

func newEngine(t *testing.T) *canister.Engine {
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules(), OptLevel: canister.OptBaseline})
	check(t, err)
	t.Cleanup(engine.Close)
	return engine
}

// program is an installed testdata/states. All its earlier memories stay readable.
type program struct {
	*testing.T
	*fsm.Explorer
	module *workload.Module
	kind   string
}

func install(t *testing.T, engine *canister.Engine, m *workload.Module, kind string) *program {
	machine, err := fsm.New(fsm.Config{Engine: engine})
	check(t, err)
	t.Cleanup(func() { machine.Close() })

	bootstrap := fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message().WithSecret([32]byte{1})
	installation := m.Installation()
	installation.Arg, err = candid.Encode(fmt.Sprintf("(%q)", kind), m.Interface.Init)
	check(t, err)
	for i, msg := range []fsm.Message{bootstrap, installation} {
		round, err := machine.ApplyRound(uint64(i+1), &fsm.Round{Time: 1e18, Messages: []fsm.Message{msg}})
		check(t, err)
		if r := round.Results[0]; r.Status != fsm.StatusReplied {
			t.Fatalf("%v: %s: %s", msg.Kind, r.Status, r.Text)
		}
	}
	return &program{T: t, Explorer: fsm.NewExplorer(machine), module: m, kind: kind}
}

func (p *program) send(m fsm.Message) fsm.Result {
	m.Canister = "states"
	step, err := p.Send(m, fsm.Steering{})
	check(p.T, err)
	return step.Result
}

// change makes n changes, and then lets a second pass.
func (p *program) change(seed, n int) {
	p.Helper()
	arg, err := candid.Encode(fmt.Sprintf("(%d, %d)", seed, n), p.module.Interface.Methods["change"].Args)
	check(p.T, err)
	if r := p.send(fsm.Message{Kind: fsm.KindUpdate, Method: "change", Arg: arg}); r.Status != fsm.StatusReplied {
		p.Fatalf("Change: %s: %s", r.Status, r.Text)
	}
	p.Wait(int64(time.Second))
}

// show returns the program's own account of its state.
func (p *program) show() string {
	r, err := p.Query(fsm.Query{Canister: "states", Method: "show", Arg: []byte("DIDL\x00\x00")}, 0)
	check(p.T, err)
	if r.Status != fsm.StatusReplied {
		return fmt.Sprintf("%s: %s", r.Status, r.Text)
	}
	return canister.InterfaceReply(r.Reply)
}

func (p *program) memory() *statesource.Canister { return &statesource.FromExplorer(p.Explorer)[0] }
