//go:build cgo

package defect_test

import (
	"bytes"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// TestFindings takes one change by a method for the effect of an upgrade.
func TestFindings(t *testing.T) {
	module, engine := unedited(t), newEngine(t)
	for _, c := range []struct {
		kind    string
		private bool
		// loss is a pattern for want.Loss.
		loss string
		// defect is the subject of want.Name, or "" for no defect.
		defect string
		want   defect.UpgradeFinding
	}{
		{kind: "pointer into the state", loss: `^plain.limit: 0 → 1, and 1 more field$`, defect: "plain.limit",
			want: defect.UpgradeFinding{Field: "plain.limit"}},
		{kind: "sync.Map", loss: `^\+ standard.shared\["w\d+"\] = \d$`, defect: "standard.shared",
			want: defect.UpgradeFinding{Field: "standard.shared[…]"}},
		{kind: "sync.Map", private: true, loss: `^standard.shared\[…\]$`, defect: "standard.shared",
			want: defect.UpgradeFinding{Field: "standard.shared[…]"}},
		{kind: "hook", loss: `^$`, want: defect.UpgradeFinding{InHook: "hooks.sorted.tasks[…]"}},
		{kind: "closure", loss: `^plain.limit: 0 → 1$`, defect: "plain.limit", want: defect.UpgradeFinding{Field: "plain.limit",
			NotCompared: []string{"functions.next: the variables that its function has captured"}}},
		{kind: "go-memdb", loss: `^\+ libraries.db\["services.id"\]\["w\d+\\x00"\] = \*states.service\{ID: "w\d+", .*1 more`,
			defect: "libraries.db", want: defect.UpgradeFinding{Field: "libraries.db[…][…]"}},
	} {
		p := install(t, engine, module, c.kind)
		before := p.memory()
		p.change(1, 1)

		w := defect.UpgradeWitness{Private: c.private}
		got, err := w.Judge(before, p.memory())
		check(t, err)
		c.want.Judged, c.want.Loss, c.want.Work = true, got.Loss, got.Work
		if c.defect != "" {
			c.want.IsDefect, c.want.Name = true, accept.In(accept.Upgrade, c.defect)
		}
		if !reflect.DeepEqual(got, c.want) || !regexp.MustCompile(c.loss).MatchString(got.Loss) {
			t.Errorf("%s: got %+v, want %+v with the loss %s", c.kind, got, c.want, c.loss)
		}
	}
}

// TestModuleWithoutDeclarations: a module of an earlier release may drop a field, which must not count as a loss.
func TestModuleWithoutDeclarations(t *testing.T) {
	const section = metadata.DeclarationsSection
	renamed := bytes.Replace(unedited(t).Wasm, []byte(section), []byte(section[:len(section)-1]+"_"), 1)
	module, err := workload.ParseModule("states", renamed)
	check(t, err)
	p := install(t, newEngine(t), &module, "dropped")
	p.change(1, 1)
	before := p.memory()
	if r := p.send(fsm.Message{Kind: fsm.KindUpgrade, Module: module.Wasm}); r.Status != fsm.StatusReplied {
		t.Fatal(r.Text)
	}

	got, err := new(defect.UpgradeWitness).Judge(before, p.memory())
	if err != nil || got.Judged || got.Loss != "" || len(got.NotCompared) != 1 {
		t.Errorf("got %+v, error %v", got, err)
	}
}

func TestAMissingRowNamesTheWholeDatabase(t *testing.T) {
	for kind, want := range map[string]bool{"go-memdb": true, "sync.Map": false} {
		p := install(t, newEngine(t), unedited(t), kind)
		before, err := p.memory().Open()
		check(t, err)
		p.change(1, 1)
		after, err := p.memory().Open()
		check(t, err)

		found, err := gostate.CompareTwins(before, after, gostate.TwinOptions{}, gostate.Options{})
		if err != nil || len(found.Fields) == 0 || found.Fields[0].IsDatabase != want {
			t.Errorf("%s: got %+v, error %v", kind, found.Fields, err)
		}
	}
}

// TestDatabaseIsRead compares the rows of a go-memdb with the program's own list.
func TestDatabaseIsRead(t *testing.T) {
	p := install(t, newEngine(t), unedited(t), "go-memdb")
	p.change(1, 60)
	state, err := p.memory().Open()
	check(t, err)
	index, err := state.Show(`libraries.db["services.node"]`, gostate.Options{})
	check(t, err)

	var rows []string
	for _, row := range index.Children {
		rows = append(rows, "{"+row.Children[0].Value+" "+row.Children[1].Value+"}")
	}
	got := strings.ReplaceAll("["+strings.Join(rows, " ")+"]", `"`, "")

	// The index orders "w1" before "w10", and the reader orders the keys' quoted texts.
	sorted := func(list string) []string { return slices.Sorted(strings.SplitSeq(strings.Trim(list, "[{}]"), "} {")) }
	if want := p.show(); len(rows) < 20 || !slices.Equal(sorted(got), sorted(want)) {
		t.Errorf("got %s, want %s", got, want)
	}
}
