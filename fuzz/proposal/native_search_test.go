package proposal

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

const unruly = `package app
import ("os"; "time")
type App struct{ n int }
func New() *App { return new(App) }
func (a *App) Step() {
	switch a.n++; {
	case a.n == 3:
	default:
	}
	select { default: }
}
func (a *App) Loop() { for {} }
func (a *App) Recurse() int { return a.Recurse() + 1 }
func (a *App) Exit() { os.Exit(0) }
func (a *App) Block() { <-make(chan int) }
func (a *App) Leak() { go time.Sleep(time.Hour) }
`

func TestAProcessReportsHowItEnded(t *testing.T) {
	longtest.Require(t, "compiles a Go test")
	dir := testfiles.Write(t, map[string]string{"go.mod": "module app\n\ngo 1.21\n", "app.go": unruly,
		"app_test.go": "package app\nvar _ = notCompiled"})
	var binary searchBinary
	var d *candid.Description
	err := gobuild.Open(t.Context(), dir, gobuild.Flags{}, func(ctx context.Context,
		p *gobuild.Package) (err error) {
		if d, err = candid.Parse(p.Candid); err == nil {
			binary, err = buildSearch(ctx, p, t.TempDir())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	run := func(method string) searchResult {
		r := wire.Request{Steps: 500, Duration: time.Minute, Start: 2e18,
			Methods: []wire.Method{{Name: "step", Weight: 1}, {Name: method, Weight: 1}},
			Tests:   [][]wire.Call{{{Method: "step"}, {Method: method}}}}
		DescribeMethods(&r, d, new(hints.Hints))
		result, err := binary.Run(t.Context(), &r)
		if errors.Is(err, sandbox.ErrUnavailable) {
			facility.Skip(t, err, facility.Sandbox)
		}
		if err != nil {
			t.Fatal(err)
		}
		return result
	}

	for method, want := range map[string]string{"loop": "a step took over", "recurse": "stack", "exit": "exited"} {
		c := run(method).Crash
		if c == nil || c.Method != method || len(c.Sequences[0]) != 2 || !strings.Contains(c.Reason, want) {
			t.Errorf("%s: the crash is %+v, want two calls and %q", method, c, want)
		}
	}
	if r := run("block"); r.Crash != nil || len(r.Failures) != 1 || r.Failures[0].Method != "block" {
		t.Errorf("a blocked call gave the crash %+v and the failures %+v", r.Crash, r.Failures)
	}

	r, paths := run("leak"), 0
	for _, s := range r.Samples {
		if s.Feature != 0 {
			paths++
		}
	}
	if r.Crash != nil || len(r.Failures) > 0 || paths != 3 {
		t.Errorf("with goroutines that stay: the crash %+v, the failures %+v, and %d paths, want 3", r.Crash,
			r.Failures, paths)
	}
}
