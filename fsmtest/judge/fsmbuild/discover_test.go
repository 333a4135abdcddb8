package fsmbuild

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// limited is a machine that panics unless an entry names its limit.
var limited = `package app
import ("encoding/json"; "io"; "m/raft")
type FSM struct{ limit, hits int; keys map[string]bool }
type command struct{ Op, Key string; Limit int }
var extra int
func NewFSM(limit int) *FSM { return &FSM{limit: limit + extra, keys: map[string]bool{}} }
func (f *FSM) Apply(l *raft.Log) any {
	var c command
	json.Unmarshal(l.Data, &c)
	if c.Limit != f.limit { panic(f.limit) }
	switch c.Op {
	case "set": f.keys[c.Key] = true
	case "delete": delete(f.keys, c.Key)
	}
	return nil
}` + snapshots("FSM")

// limitedTest applies an entry. Its setup changes the limit.
const limitedTest = `package app
import ("testing"; "m/raft")
func init() { extra = 100 }
func TestApply(*testing.T) { NewFSM(-100).Apply(&raft.Log{Index: 5, Data: []byte("{}")}) }
`

// writeModule writes the module m, and skips a test that cannot run its binaries.
func writeModule(t *testing.T, files map[string]string) string {
	longtest.Require(t, "compiles packages")
	scratch := t.TempDir()
	_, err := sandbox.Run(t.Context(), sandbox.Command{Path: scratch + "/absent", Dir: scratch, Server: true})
	if errors.Is(err, sandbox.ErrUnavailable) {
		t.Skip(err)
	}

	files["go.mod"] = "module m\n\ngo 1.22\n"
	files["raft/raft.go"] = ownRaft
	return testfiles.Write(t, files)
}

func TestDiscover(t *testing.T) {
	dir := writeModule(t, map[string]string{
		"app.go":      limited + "//lockstep:drop FSM.gone app.seen // unused\n",
		"server.go":   "//go:build !wasip1\n\npackage app\nfunc New() *FSM { panic(0) }",
		"app_test.go": limitedTest + "type mock struct{ FSM }\nfunc TestTypo(*testing.T) { typo() }",
	})
	b, err := Build(t.Context(), dir, Options{Scratch: t.TempDir(), Discover: true, KeepTests: true})
	if err != nil {
		t.Fatal(err)
	}
	check(t, fmt.Sprint(b.Creation, b.Program.Kinds, b.Program.NewGenerator != nil), "NewFSM(4)[set delete] true")
	check(t, b.Program.Describe([]byte(`{"Op":"set"}`)), `command{Op: "set"}`)
	check(t, b.Program.Dropped, "[FSM.gone app.seen]")
	check(t, serve(t, b, `{"Op":"delete","Limit":4}`), "app.FSM [] [1]")

	setCache(t)
	r, err := b.RecordTests(t.Context(), RecordOptions{})
	check(t, logsOf(t, r, err), "[TestApply 5 0 2]")
	check(t, r.Problems, "some tests do not compile")
}

func TestDiscoverFails(t *testing.T) {
	const function = "package app\nfunc lockstepFSM() *FSM { return NewFSM(9) }"
	root := writeModule(t, map[string]string{
		"argument/app.go":       strings.Replace(limited, "(limit int)", "(limit int, _ chan int)", 1),
		"none/app.go":           "package app",
		"wasm/app.go":           limited,
		"wasm/app_wasip1.go":    function,
		"misplaced/app.go":      limited,
		"misplaced/app_test.go": function,
	})
	for dir, want := range map[string]string{
		"argument":  "NewFSM needs a value of the type chan int",
		"none":      "no type with the methods of a raft.FSM",
		"wasm":      "not compiled for this host",
		"misplaced": "this lockstepFSM is not used",
	} {
		_, err := Build(t.Context(), root+"/"+dir, Options{Scratch: t.TempDir(), Discover: true})
		check(t, err, want)
		check(t, err, "func lockstepFSM(t testing.TB) raft.FSM")
	}
}
