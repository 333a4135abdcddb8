package fsmbuild

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// withoutFunction has no lockstepFSM(t), and tests that do not compile. Only the host sees New.
var withoutFunction = map[string]string{
	"go.mod":       "module m\n\ngo 1.22\n",
	"raft/raft.go": ownRaft,
	"main.go": `package main
import ("fmt"; "io"; "time"; "m/raft")
type Store struct{}
type fsm Store
type zero struct{ fsm }
func NewStore(name string, kept int, wait time.Duration, peers []string, share float32, on bool) *Store {
	if got := fmt.Sprintln(name, kept, wait, peers, share, on); got != "a\" 4 -5ns [b c] 0.1 true\n" { panic(got) }
	return &Store{}
}
func (*Store) InvariantOfBase() bool { return true }
func (*fsm) Apply(*raft.Log) any { return nil }
func main() {}` + snapshots("fsm"),
	"server.go":    "//go:build !wasip1\n\npackage main\nfunc New() *Store { panic(0) }",
	"warning.go":   "package main\n//lockstep:accept clock: a // REASON\n",
	"tagged.go":    "//go:build lockstep\n\npackage main\nfunc lockstepFSM() zero { return zero{} }",
	"main_test.go": "package main\nfunc TestMain() { typo() }",
}

func TestMachineOfAModule(t *testing.T) {
	longtest.Require(t, "links test binaries")
	dir := testfiles.Write(t, withoutFunction)
	const init = `(opt "a\"", null, opt (-5 : int64), opt vec {"b"; "c"}, opt (0.1 : float32), opt true)`
	arg, err := candid.Encode(init, nil)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name    string
		machine metadata.FSM
		arg     []byte
		want    string
	}{
		{name: "constructor", arg: arg, want: "main.fsm [InvariantOfBase]", machine: metadata.FSM{Type: "fsm",
			Constructor: "NewStore", Creation: `(*fsm)(NewStore("node1", 4, time.Minute, nil, 4, false))`}},
		{name: "zero value", want: "main.zero []", machine: metadata.FSM{Type: "zero", Creation: "new(zero)"}},
		{name: "function", want: "main.zero []",
			machine: metadata.FSM{Type: "zero", Constructor: "lockstepFSM", Creation: "lockstepFSM()"}},
		{name: "only for wasip1", want: "do not create the machine as newForWasm()",
			machine: metadata.FSM{Type: "fsm", Constructor: "newForWasm", Creation: "newForWasm()"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			scratch := t.TempDir()
			_, err := sandbox.Run(t.Context(), sandbox.Command{Path: scratch + "/absent", Dir: scratch, Server: true})
			if errors.Is(err, sandbox.ErrUnavailable) {
				t.Skip(err)
			}

			module := &gobuild.ModuleFSM{FSM: &c.machine, Arg: c.arg}
			b, err := Build(t.Context(), dir, Options{Scratch: scratch, Module: module})
			var got string
			if err != nil {
				got = err.Error()
			} else {
				got = serve(t, b, "")
				if len(b.Warnings)+len(b.Caveats) > 0 {
					t.Errorf("the module's build has said %q and %q already", b.Warnings, b.Caveats)
				}
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
