//go:build cgo

package gobuild

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// TestRuntimeInternals is a short form of the tests of upgrades and limits. Each step fails without a part of
// internals_unsafe.go, explain_unsafe.go or args.go.
func TestRuntimeInternals(t *testing.T) {
	u := startProgram(t, "testdata/ledger", canister.OptBaseline)
	u.install(fsm.KindInstall)
	u.expect("add", "first1")
	u.upgrade()
	u.expect("add", "first2")
	u.expect("age", "4s")
	u.expect("args", "[program]")

	for range 2 {
		u.call("recurse", 50_000)
	}
	u.apply(fsm.Message{Kind: fsm.KindUpdate, Method: "exit", Arg: u.encode("()", nil)}, "(?s)os.Exit was called")

	u.call("schedule")
	u.apply(u.change(fsm.KindUpgrade), "(?s)trapped: .*time.AfterFunc timer.*drop ledger.Ledger.Schedule($|[^.])")
}

func TestGo127Features(t *testing.T) {
	source, err := os.ReadFile("testdata/go127/store.go.txt")
	if err != nil {
		t.Fatal(err)
	}
	dir := testfiles.Write(t, map[string]string{"go.mod": "module store\ngo 1.27\n", "store.go": string(source)})

	u := startProgram(t, dir, canister.OptBaseline)
	leftOut := regexp.MustCompile(`^[^\n]*Count is left out.*: it has type parameters[^\n]*$`)
	if !leftOut.MatchString(strings.Join(u.warnings, "\n")) {
		t.Errorf("the warnings are %q", u.warnings)
	}

	var kinds []string
	if apply := command.Of(u.module.Wasm, u.module.Interface)["apply"]; apply != nil {
		for _, form := range apply.Forms {
			kinds = append(kinds, form.Name)
		}
	}
	if got := strings.Join(kinds, " "); !strings.Contains(got, "create") || !strings.Contains(got, "clear") {
		t.Errorf("the kinds of commands are %q", kinds)
	}

	u.apply(u.change(fsm.KindInstall), "^replied")
	u.call("create", `"ann"`)
	u.expect("owners", `variant { Ok = "ann" }`)
	u.upgrade()
	u.expect("owners", `variant { Ok = "ann" }`)
}
