package fsmbuild

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// ownRaft has the declarations of an early version of raft, and Extensions.
const ownRaft = `package raft
import "io"
type LogType uint8
const ( LogCommand LogType = iota; LogConfiguration )
type Log struct { Index, Term uint64; Type LogType; Data, Extensions []byte }
type Configuration struct{}
type Config struct{ NoSnapshotRestoreOnStart bool }
type SnapshotSink interface { io.WriteCloser; ID() string; Cancel() error }
type FSMSnapshot interface { Persist(SnapshotSink) error; Release() }
type FSM interface { Apply(*Log) interface{}; Snapshot() (FSMSnapshot, error); Restore(io.ReadCloser) error }
`

// snapshots returns the other methods of a machine.
func snapshots(name string) string {
	return fmt.Sprintf("\nfunc (*%s) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }\n"+
		"func (*%[1]s) Restore(io.ReadCloser) error { return nil }\n", name)
}

// vendored is an old module with a fork of raft. Its command has names and tests that are in the way.
var vendored = map[string]string{
	"go.mod":                          "module example.com/m\n\ngo 1.14\n\nrequire example.com/fork v1.0.0\n",
	"vendor/modules.txt":              "# example.com/fork v1.0.0\n## explicit\nexample.com/fork\n",
	"vendor/example.com/fork/raft.go": ownRaft,
	"main.go": `package main
import ("encoding/json"; "io"; "example.com/fork")
type Store struct{ keys map[string]bool }
type fsm Store
type command struct{ Op, Key string }
var applied, hits, any int
var _ = raft.Config{NoSnapshotRestoreOnStart: true}
func (f *fsm) Apply(l *raft.Log) interface{} {
	var c command
	json.Unmarshal(l.Data, &c)
	hits++
	switch c.Op {
	case "set": f.keys[c.Key] = true
	case "delete", "drop", "remove": applied++
	}
	return nil
}
func main() {}` + snapshots("fsm"),
	"lockstep_test.go": `//go:build lockstep && own

package main
import ("testing"; "example.com/fork")
//lockstep:local hits
func lockstepFSM(t *testing.T) (*fsm, error) { return &fsm{keys: map[string]bool{}}, nil }
func (*Store) InvariantOfBase() bool { return true }
func TestLockstepMachine(t *testing.T) {
	f, _ := lockstepFSM(t)
	f.Apply(&raft.Log{Index: 7, Term: 3, Data: []byte(` + "`" + `{"Op":"set","Key":"a"}` + "`" + `),
		Extensions: []byte("x")})
	f.Apply(&raft.Log{Data: make([]byte, 256<<10)})
}`,
	"lockstep_glue0_test.go": `package main
import ("io"; "os"; "testing"; "example.com/fork")
type mock struct{}
func (*mock) Apply(*raft.Log) interface{} { return nil }
func TestMain(*testing.M) { os.Exit(3) }
func TestMock(*testing.T) { new(mock).Apply(&raft.Log{Data: []byte("mock")}); os.Stdout.Sync() }
func TestCrash(*testing.T) { new(fsm).Apply(&raft.Log{Data: []byte("crash")}); panic("") }
` + snapshots("mock"),
}

// workspace has its machine in another module, whose raft is internal. Only a run shows which of two it is.
var workspace = map[string]string{
	"go.work":                          "go 1.22\nuse ./app\nuse ./store\n",
	"app/go.mod":                       "module example.com/store/core/app\ngo 1.22\n",
	"store/go.mod":                     "module example.com/store\ngo 1.22\n",
	"store/core/internal/raft/raft.go": ownRaft,
	"store/core/core.go": `package core
import ("io"; "example.com/store/core/internal/raft")
type small struct{}
type large struct{ small }
type Command interface{ Run(state any) }
type put struct{}
type get struct{}
var total int
func (put) Run(any) { total++ }
func (get) Run(any) { _ = total }
func decode(data []byte) Command { return []Command{put{}, get{}}[data[0]%2] }
func (s *small) Apply(l *raft.Log) any { decode(l.Data).Run(s); return nil }
func (s *small) ApplyBatch(l []*raft.Log) []any { return []any{s.Apply(l[0])} }
func (m *large) Apply(l *raft.Log) any { return m.small.Apply(l) }
func Open(isLarge bool) (f raft.FSM) {
	if f = new(small); isLarge { f = new(large) }
	return f
}` + snapshots("small"),
	"store/core/core_test.go": `package core
import ("testing"; "example.com/store/core/internal/raft")
func TestPut(*testing.T) { Open(true).Apply(&raft.Log{Data: []byte("0")}) }
func TestTypo(*testing.T) { typo() }`,
	"store/core/run/main.go": `package main
import ("example.com/store/core"; "example.com/store/core/internal/raft")
func main() { core.Open(false).Apply(&raft.Log{Index: 4, Data: []byte("1")}) }`,
	"app/cmd/app_test.go": `package app_test
import ("testing"; "example.com/store/core")
type mock struct{}
func (m mock) Run(any) { _ = m }
func lockstepFSM(testing.TB) any { return core.Open(false) }`,
}

// buildIn builds a package of a module, and checks that its files stay as they are.
func buildIn(t *testing.T, files map[string]string, pkg string) (_ *Built, root string) {
	longtest.Require(t, "links test binaries")
	root = testfiles.Write(t, files)
	t.Cleanup(func() { checkUnchanged(t, root, files) })

	b, err := Build(t.Context(), filepath.Join(root, pkg), Options{Scratch: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if b.binary.Unavailable != nil {
		t.Skip(b.binary.Unavailable)
	}
	return b, root
}

func checkUnchanged(t *testing.T, root string, files map[string]string) {
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, e fs.DirEntry, _ error) error {
		if text, _ := os.ReadFile(filepath.Join(root, name)); !e.IsDir() && string(text) != files[name] {
			t.Errorf("%s has changed", name)
		}
		return nil
	})
}

// serve creates a machine, and applies an entry. It returns the machine, the entry's kinds, and whether it has changed
// a watched variable.
func serve(t *testing.T, b *Built, data string) string {
	dir := t.TempDir()
	p, err := process.Start(t.Context(), process.Config{Binary: b.Program.Binary, WorkDir: b.Program.Dir, Dir: dir,
		Folder: dir, Output: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop()
	call := func(r protocol.Request) *protocol.Response {
		response, err := p.Call(r, process.Limit{Time: time.Minute})
		if err != nil || response.Error+response.Panic != "" {
			t.Fatalf("%s: %v %+v", r.Op, err, response)
		}
		return response
	}

	m := call(protocol.Request{Op: protocol.New}).Machine
	before := call(protocol.Request{Op: protocol.Capture}).State.Variables
	kinds := call(protocol.Request{Op: protocol.Apply, Entries: []protocol.Entry{{Data: []byte(data)}}}).Kinds
	after := call(protocol.Request{Op: protocol.Capture}).State.Variables
	return fmt.Sprint(m.Type, " ", m.Invariants, kinds, !slices.Equal(before, after))
}

// logsOf returns each entry with its test.
func logsOf(t *testing.T, r *Recording, err error) (entries []string) {
	if err != nil {
		t.Fatal(err)
	}
	for _, log := range r.Logs {
		for _, e := range log.Entries {
			entries = append(entries, fmt.Sprintf("%s %d %d %d%s", log.Name, e.Index, e.Term, len(e.Data), e.Extensions))
		}
		if log.Clock.IsZero() {
			t.Errorf("%s has no clock", log.Name)
		}
	}
	return entries
}

func check(t *testing.T, got any, want string) {
	t.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, want) {
		t.Errorf("got %s\nwant %s", text, want)
	}
}

// setCache gives a test a cache of its own.
func setCache(t *testing.T) { t.Setenv(usercache.Variable, filepath.Join(t.TempDir(), "cache")) }

func TestVendoredCommand(t *testing.T) {
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=vendor -tags=own")
	b, _ := buildIn(t, vendored, ".")
	check(t, b.Warnings, "start only without a part of their setup")
	check(t, b.Caveats, "[package variables were not compared (hits)]")
	check(t, b.Program.SkipsRestoreOnStart.Counts(), "true")
	check(t, b.Program.Kinds, "[set delete or 2 more]")
	check(t, b.Program.Blocks, "[{4 false} {1 false} {1 false} {1 false}]")
	check(t, b.Program.Describe([]byte(`{"Key":"a","Op":"set"}`)), `command{Op: "set", Key: "a"}`)

	check(t, serve(t, b, `{"Op":"set"}`), "main.fsm [InvariantOfBase] [0] false")
	check(t, serve(t, b, `{"Op":"drop"}`), "[1] true")

	setCache(t)
	for _, isCached := range []bool{false, true} {
		ran := false
		r, err := b.RecordTests(t.Context(), RecordOptions{Jobs: 2, Progress: func(int, int) { ran = true }})
		check(t, logsOf(t, r, err), "[TestCrash 0 0 5 TestLockstepMachine_ 7 3 22x TestLockstepMachine_ 0 0 262144]")
		check(t, fmt.Sprint(r.Tests, r.Problems, !ran), fmt.Sprint("2 [TestCrash failed] ", isCached))
	}
}

func TestWorkspace(t *testing.T) {
	t.Setenv("GOWORK", "")
	b, root := buildIn(t, workspace, "app/cmd")
	check(t, fmt.Sprint(b.Warnings, b.Program.Kinds, b.Program.SkipsRestoreOnStart.At != ""), "[] [put get] false")
	check(t, serve(t, b, "0"), "core.small [] [0] true")

	setCache(t)
	r, err := b.RecordTests(t.Context(), RecordOptions{})
	check(t, logsOf(t, r, err), "[TestPut 0 0 1]")
	check(t, r.Problems, "some tests do not compile")

	t.Chdir(root)
	r, err = b.RecordCommand(t.Context(), record.Command{Args: []string{"go", "run", "./store/core/run"},
		Output: t.Output()})
	check(t, logsOf(t, r, err), "[go run ./store/core/run 4 0 1]")
}

func TestAPropertyMustCompile(t *testing.T) {
	longtest.Require(t, "compiles tests")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=vendor -tags=own")
	files := maps.Clone(vendored)
	files["a_test.go"] = "package main\nfunc (*fsm) InvariantA() bool { return typo }"

	_, err := Build(t.Context(), testfiles.Write(t, files), Options{Scratch: t.TempDir()})
	check(t, err, "a_test.go:2:40: undefined: typo")
}

func TestAProbeNeedNotCompile(t *testing.T) {
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=vendor -tags=own")
	files := maps.Clone(vendored)
	delete(files, "lockstep_glue0_test.go")
	files["main.go"] = strings.Replace(files["main.go"], "hits++", "lockstep_probe := 1; hits += lockstep_probe", 1)

	b, _ := buildIn(t, files, ".")
	check(t, b.Warnings, "branches of Apply cannot be instrumented")
	check(t, fmt.Sprint(b.Program.Blocks, b.Sources, b.Warnings), "[] [] [the code below Apply cannot be instrumented")
	check(t, fmt.Sprint(b.Program.Kinds, serve(t, b, `{"Op":"drop"}`)), "[]main.fsm [InvariantOfBase] [] true")
}

func TestJSONWithoutForms(t *testing.T) {
	entries := command.NewEntries(nil)
	check(t, describe(entries, false, []byte("\x02"+`{"b": [0, {"c": ""}], "a": 1e99, "z": {"y": null}}`)),
		`0x02 + {"a": 1e99, "b": [0, {}]}`)
	if got := describe(entries, false, nil) + describe(entries, false, []byte("{} {}")); got != "" {
		t.Errorf("other data is shown as %s", got)
	}
}
