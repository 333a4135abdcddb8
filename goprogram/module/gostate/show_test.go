//go:build cgo

package gostate_test

import (
	"bytes"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

const fixedText = `fixed.Zero = time.Time{}
fixed.Stamp = 2026-01-02T02:04:05.0000006Z
fixed.Wait = 1.2s
fixed.Huge = -123456789012345678901234567890
fixed.Third = 1/3
fixed.Errors = [nil, error("EOF"), error("read: EOF"), *errors.joinError[error("EOF")]]
fixed.Recent = [kinds.record{Name: "a", N: 1}, "b"]
fixed.Shared = {2: "two"}
fixed.Count = -7
fixed.On = true
fixed.Current = {Name: "now", N: 2}
fixed.Boxed = float64(2)
fixed.Builder = "built"
fixed.Buffer = "rest"
fixed.Events = ["e"]
fixed.Callback = <func kinds.New.func1>
fixed.Logger = <slog.Logger>
fixed.Reader = nil
fixed.Set = {{X: 1, Y: -2}: {}}
fixed.Mixed = {1: 1, "1": 3, int64(1): 2}
fixed.Raw = 0x00ff
fixed.Escape = "\x1b[2J\n"
fixed.Complex = (1-2i)
fixed.Ring = {Value: 1, Next: {Value: 2, Next: <same as fixed.Ring>}}
fixed.Nothing = nil
fixed.Skipped = 9`

func TestCommonTypes(t *testing.T) {
	k := startKinds(t)
	s := k.state()
	if got := strings.Join(lines(k.show(s, "fixed")), "\n"); got != fixedText {
		t.Errorf("got\n%s\nwant\n%s", got, fixedText)
	}

	n, err := s.Show("fixed.Stamp", gostate.Options{Day: time.Date(2026, 1, 2, 23, 0, 0, 0, time.UTC)})
	if err != nil || n.Value != "02:04:05.0000006" {
		t.Errorf("a time of the given day: %+v, error %v", n, err)
	}
}

func TestPaths(t *testing.T) {
	k := startKinds(t)
	k.call("audit", "4")
	s := k.state()
	for path, want := range map[string]string{
		`.fixed.Current.Name`:             `fixed.Current.Name = "now"`,
		`fixed.Recent[0].N`:               `fixed.Recent[0].N = 1`,
		`fixed.Recent[1:]`:                `fixed.Recent[1] = "b"`,
		`fixed.Recent[Name="a"].N`:        `fixed.Recent[Name="a"].N = 1`,
		`fixed.Recent[Name=a].N`:          `fixed.Recent[Name=a].N = 1`,
		`fixed.Recent[N=2]`:               `fixed.Recent has no element N=2: its length is 2`,
		`First`:                           `audit.entered.First = 4`,
		`audit.Count`:                     `audit has no field Count, but entered, left`,
		`fixed.Builder[2:]`:               `fixed.Builder[2:] = "ilt"`,
		`fixed.Mixed[1]`:                  `fixed.Mixed[1] = 1`,
		`fixed.Mixed["1"]`:                `fixed.Mixed["1"] = 3`,
		`fixed.Set[{X: 1, Y: -2}]`:        `fixed.Set[{X: 1, Y: -2}] = {}`,
		`fixed.Ring.Next.Next.Next.Value`: `fixed.Ring.Next.Next.Next.Value = 2`,

		`fixed.Recent["a"]`: `fixed.Recent has no element "a": select one by its position or a field, as in ` +
			`fixed.Recent[0] or fixed.Recent[ID=7]`,

		`fixes`:           `the state has no field fixes, but fixed, generated, many, queue, chain, desk, audit`,
		`mu`:              `the state has no field mu, but fixed, generated, many, queue, chain, desk, audit`,
		`fixed.Recent[2]`: `fixed.Recent has no element 2: its length is 2`,
		`fixed.Shared[3]`: `fixed.Shared has no key 3, but 2`,
		`fixed.Count.v`:   `fixed.Count has no part v: it is -7`,
		`fixed["a]`:       `invalid path "fixed[\"a]": a [ or a quote is not closed`,
		`fixed..Count`:    `invalid path "fixed..Count": want fields, keys and indices, such as leases["L"][0].Owner`,
	} {
		var got string
		n, err := s.Show(path, gostate.Options{})
		if pathErr, ok := errors.AsType[*gostate.PathError](err); ok {
			got = pathErr.Error()
		} else {
			k.check(err)
			got = strings.Join(lines(n), "\n")
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

// leaves returns all values below a path as "path = value". It follows the paths that show what was cut.
func (k *kinds) leaves(s *gostate.State, path string) (found []string) {
	var visit func(n *gostate.Node)
	visit = func(n *gostate.Node) {
		if n.Kind == "value" && n.Value != "nil" {
			found = append(found, n.Path+" = "+n.Value)
		}
		for _, child := range n.Children {
			visit(child)
		}
		if n.More > 0 {
			visit(k.show(s, n.MorePath))
		}
	}
	visit(k.show(s, path))
	slices.Sort(found)
	return found
}

// ownView returns what the program says about its generated state.
func (k *kinds) ownView() []string {
	return strings.Split(canister.InterfaceReply(k.call("leaves", "")), "\n")
}

// TestGeneratedStates compares the reader with the program's own view, as maps grow, split and lose entries.
func TestGeneratedStates(t *testing.T) {
	k := startKinds(t)
	for seed := range sweep.Size(8, 80) {
		k.call("change", "%d, %d", seed, []int{1, 20, 300, 3000}[seed%4])
		got, want := k.leaves(k.state(), "generated"), k.ownView()
		for i := range max(len(got), len(want)) {
			if i >= len(got) || i >= len(want) || got[i] != want[i] {
				t.Fatalf("seed %d: %d values, want %d; they part at %q and %q", seed, len(got), len(want),
					got[min(i, len(got)-1)], want[min(i, len(want)-1)])
			}
		}
	}
}

// TestStateAfterAnUpgrade: the anchor leads to the loaded state, and not to what New has returned before.
func TestStateAfterAnUpgrade(t *testing.T) {
	k := startKinds(t)
	k.call("queue", `"ab"`)
	before := k.state()

	upgrade := k.module.Installation()
	upgrade.Kind = fsm.KindUpgrade
	k.apply(upgrade)
	if changes := k.compare(before, k.state(), "queue"); len(changes.List) > 0 {
		t.Errorf("the upgrade changed %v", changes)
	}
}

// TestLargeMapTakesLittleMemory: a page of entries costs no memory for the others.
func TestLargeMapTakesLittleMemory(t *testing.T) {
	k := startKinds(t)
	entries := sweep.Size(100_000, 1_000_000)
	for n := 50_000; n <= entries; n += 50_000 {
		k.call("grow", "%d", n)
	}
	before := k.state()
	k.call("rename", "77777")
	after := k.state()

	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	start := live()
	n := k.show(after, "many")
	const cache = 34 << 20
	if grown := live() - start; grown > cache {
		t.Errorf("the heap has grown by %d bytes", grown)
	}
	text := lines(n)
	if len(text) != 101 || text[99] != `many[99] = {Name: "r", N: 99}` || n.More != uint64(entries-100) || n.MorePath != "many[100:]" {
		t.Errorf("%d lines that end in %q", len(text), text[len(text)-2:])
	}

	changes := k.compare(before, after, "")
	if len(changes.List) != 1 || changes.List[0].String() != `many[77777].Name: "r" → "renamed"` || changes.Incomplete != "" {
		t.Errorf("changes: %+v", changes)
	}

	if _, err := after.Show("many", gostate.Options{Steps: 100_000}); err != gostate.ErrTooLarge {
		t.Errorf("with few steps: error %v", err)
	}
	if cut, err := gostate.Compare(before, after, "", gostate.Options{Steps: 100_000}); err != nil || cut.Incomplete == "" {
		t.Errorf("with few steps: %+v, error %v", cut, err)
	}
}

func TestUnknownModules(t *testing.T) {
	k := startKinds(t)
	if _, err := gostate.ReadProgram([]byte("\x00asm\x01\x00\x00\x00")); err != gostate.ErrNotGo {
		t.Errorf("an empty module: %v", err)
	}

	const version = "\x08language\x01\x02Go"
	future := bytes.Clone(k.module.Wasm)
	copy(future[bytes.LastIndex(future, []byte(version))+len(version)+1:], "go1.99")
	if _, err := gostate.ReadProgram(future); !errors.Is(err, gostate.ErrUnknownLayout) || !strings.Contains(err.Error(), "go1.99") {
		t.Errorf("a later version of Go: %v", err)
	}
}
