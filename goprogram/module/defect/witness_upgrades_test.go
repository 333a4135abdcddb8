//go:build cgo

package defect_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// The kinds of testdata/states. An upgrade must keep the first group, and may refuse the second.
var (
	keptKinds = []string{"values", "pointers", "ring", "interior", "interfaces", "sentinel", "boxed sentinel",
		"pointer into the state", "spare capacity", "tagged", "times", "numbers", "texts", "list", "sync", "sync.Map",
		"channel", "closed channel", "ticker", "template", "edited template", "edited text/template", "builder", "writer",
		"replacer", "digest", "dice", "wheel", "big.Float", "built URL", "longest match", "NaN keys", "log prefix", "logger",
		"log level", "closure over the state", "dropped", "goroutine", "hook", "google/btree", "google/btree, ordered",
		"tidwall/btree", "ttlcache", "go-memdb"}
	refusableKinds = []string{"error", "stopped ticker", "reset ticker", "timer", "handles", "cancelled context",
		"replaced function", "closure", "key", "token", "shared with a hook", "text form"}
)

// opaqueKinds have a value that cannot be compared from outside.
var opaqueKinds = []string{"replacer", "closure"}

// TestUpgradeKeepsTheStateOrFails crosses kinds of state with kinds of edit. Its slice makes all edits at once.
func TestUpgradeKeepsTheStateOrFails(t *testing.T) {
	all := []string{"text", "method", "field", "New"}
	versions := sweep.Size([][]string{nil, all}, [][]string{nil, {"text"}, {"method"}, {"field"}, {"New"}, all})
	old, engine := unedited(t), newEngine(t)

	for _, edited := range versions {
		next, name := old, "none"
		if edited != nil {
			next, name = build(t, edited...), strings.Join(edited, "+")
		}
		for _, kind := range slices.Concat(keptKinds, refusableKinds) {
			t.Run(name+"/"+kind, func(t *testing.T) {
				p := install(t, engine, old, kind)
				installed := p.Save()
				for seed, n := range sweep.Size([]int{30}, []int{30, 0, 1, 2, 7, 300}) {
					check(t, p.Restore(installed))
					p.change(seed, n)

					refusal, loss := p.tryUpgrade(next)
					switch {
					case loss != "":
						t.Errorf("after %d changes: %s", n, loss)
					case refusal != "" && slices.Contains(keptKinds, kind):
						t.Errorf("after %d changes: %s", n, refusal)
					case refusal != "":
						t.Logf("after %d changes: %.200s", n, refusal)
					}
				}
			})
		}
	}
}

// tryUpgrade upgrades the program. It returns the text of a refusal, or else what has gone wrong, or neither.
//
// There are two judges. The witness compares the memories. The program itself must answer and go on as it would have
// without the upgrade, which covers what the witness cannot read.
func (p *program) tryUpgrade(to *workload.Module) (refusal, loss string) {
	goOn := func() string {
		now := p.show()
		p.change(99, 20)
		return now + ", and later " + p.show()
	}
	before, saved := p.memory(), p.Save()
	want := goOn()
	check(p.T, p.Restore(saved))

	switch r := p.send(fsm.Message{Kind: fsm.KindUpgrade, Module: to.Wasm}); {
	case r.Status == fsm.StatusTrapped && gobuild.IsRefusal(r.Text):
		return r.Text, ""
	case r.Status != fsm.StatusReplied:
		return "", fmt.Sprintf("the upgrade has ended %s: %s", r.Status, r.Text)
	}

	a, err := before.Open()
	check(p.T, err)
	b, err := p.memory().Open()
	check(p.T, err)
	changes, err := gostate.CompareUpgrade(a, b, gostate.Options{Values: 100})
	check(p.T, err)
	for _, c := range changes.List {
		if !isIntended(c) {
			return "", "the witness has found " + c.String()
		}
	}
	if reasons := changes.NotCompared(); len(reasons) > 0 && !slices.Contains(opaqueKinds, p.kind) {
		return "", "the witness has not compared " + reasons[0]
	}

	if got := goOn(); got != want {
		return "", fmt.Sprintf("only the program has noticed: it shows %.300s, want %.300s", got, want)
	}
	return "", ""
}

// isIntended reports whether the test's program or an edit asks for a change. Being inside a hook is not enough.
func isIntended(c gostate.Change) bool {
	isSentinel := c.Before == `error("unknown kind")` && c.After == `error("no such kind")`
	isOmitted := c.Path == "hooks.sorted.lookups" || c.Path == "machines.digest.x" // the latter ends in stale bytes
	return c.Declared == gostate.Tagged || c.Declared == gostate.Dropped || c.String() == "+ added = 0" ||
		isSentinel || isOmitted
}
