//go:build cgo

package gostate_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// disturbed returns the states around one change to a new desk.
func (k *kinds) disturbed(change string) (before, after *gostate.State) {
	k.call("tidy", "")
	before = k.state()
	k.call("disturb", "%q", change)
	return before, k.state()
}

// summary returns all that a comparison has found, on one line.
func summary(c gostate.Changes) string {
	var parts []string
	for _, change := range c.List {
		parts = append(parts, strings.TrimSuffix(change.String()+" #"+string(change.Declared), " #"))
	}
	for _, reason := range c.NotCompared() {
		parts = append(parts, "not compared: "+reason)
	}
	return strings.Join(parts, "; ")
}

// TestSubtleChanges: each of these changes how a program behaves, though most leave the text of Show as it was.
func TestSubtleChanges(t *testing.T) {
	k := startKinds(t)
	for change, want := range map[string]string{
		"nothing":   ``,
		"function":  `desk.Step: <func kinds.idle> → <func kinds.busy>`,
		"close":     `desk.Done: [] → [] (closed)`,
		"capacity":  `desk.Jobs: [] (capacity 1) → [] (capacity 2)`,
		"new lock":  `+ desk.Locks["a"] = {}`,
		"held lock": `desk.Guard: {} → held`,
		"long key":  `… 17 more]].(key)[80]: 1 → 2`,
		"once":      `desk.Setup: <sync.Once> → <sync.Once, done>`,
		"ticker":    `desk.Tick: <time.Ticker, every 1h0m0s> → <time.Ticker, stopped>`,
		"location":  `desk.Since: 1970-01-01T00:00:01Z ("UTC") → 1970-01-01T00:00:01Z (""+60s)`,
		"wrapped":   `desk.Err.err: error("EOF") → error("short write")`,
		"logger":    `desk.Log.prefix: "a" → "b"`,
		"file":      `desk.Out.name: "/dev/stdout" → "/dev/stderr"`,
		"type":      `(int) → <reflect.rtype> (bool)`,
		"context":   `desk.Context.val: 1 → 2`,

		"attr string":  `desk.Attrs[0].Value: "ab" → "ac"`,
		"attr number":  `desk.Attrs[1].Value: 1 → -1`,
		"attr kind":    `desk.Attrs[1].Value: 1 (Int64) → 1 (Float64)`,
		"attr group":   `desk.Attrs[2].Value[0].Value: true → false`,
		"attr time":    `desk.Attrs[3].Value: 1970-01-01T00:00:01Z → time.Time{}`,
		"attr any":     `desk.Attrs[4].Value.any[0]: 1 → 2`,
		"to nil":       `desk.Link: nil → &nil`,
		"to nil slice": `desk.List: nil → &nil`,
		"to interface": `desk.Boxed: 1 → &1`,
		"unwrapped":    `desk.Err: error("") → error("") (another type)`,

		"split":         `desk.Second: <shared with desk.First> → <not shared>`,
		"merge":         `desk.Twin: <not shared> → <shared with desk.First>`,
		"split slice":   `desk.Tail: <shared with desk.Rows> → <not shared>`,
		"split cell":    `desk.Cell: <shared with desk.Rows> → <not shared>`,
		"split map":     `desk.Alias: <shared with desk.Index> → <not shared>`,
		"split element": `desk.Newest: <shared with desk.Recent[0]> → <not shared>`,
	} {
		before, after := k.disturbed(change)
		changes := k.compare(before, after, "desk")
		if got := summary(changes); !strings.HasSuffix(got, want) || len(changes.List) != min(len(want), 1) {
			t.Errorf("%s: got %s, want %s", change, got, want)
		}
	}
}

// Only the runtime's part of a timer changes, which lies behind its fields.
func TestStoppedTimer(t *testing.T) {
	k := startKinds(t)
	_, before := k.disturbed("set alarm")
	k.call("disturb", "%q", "stop alarm")
	if got := summary(k.compare(before, k.state(), "desk")); !strings.Contains(got, "stopped>") {
		t.Errorf("got %s", got)
	}
}

// TestEqualStates builds a desk twice, so that all addresses and the order of maps differ. What cannot be compared must
// be named, and nothing else.
func TestEqualStates(t *testing.T) {
	k := startKinds(t)
	for change, want := range map[string]string{
		"long keys":      ``,
		"closure":        ``,
		"nested closure": ``,
		"counter":        `not compared: desk.Step: the variables that its function has captured`,
		"unsafe":         `not compared: desk.Raw: the target of its unsafe.Pointer`,
		"equal keys":     `not compared: desk.Members: which of its equal keys is which`,
	} {
		_, first := k.disturbed(change)
		_, second := k.disturbed(change)
		if got := summary(k.compare(first, second, "")); got != want {
			t.Errorf("%s: got %s, want %s", change, got, want)
		}
	}
}

// TestDifferentClosures: closures of one function with other variables are never equal.
func TestDifferentClosures(t *testing.T) {
	k := startKinds(t)
	_, first := k.disturbed("nested closure")
	for _, change := range []string{"other constant", "other object", "other function"} {
		_, second := k.disturbed(change)
		const want = `not compared: desk.Step: the variables that its function has captured`
		if got := summary(k.compare(first, second, "")); got != want {
			t.Errorf("%s: got %s, want %s", change, got, want)
		}
	}
}

// TestDeclaredLosses takes a method's change for that of an upgrade.
func TestDeclaredLosses(t *testing.T) {
	k := startKinds(t)
	for change, want := range map[string]string{
		"nothing":             ``,
		"tagged":              `desk.Cache.N: 1 → 2 #tagged`,
		"tagged in key":       `desk.Members[{Name: "m", Hits: 1}].(key).Hits: 0 → 1 #tagged`,
		"behind tagged":       `desk.First.N: 1 → 2`,
		"dropped":             `desk.Scratch: 0 → 1 #dropped`,
		"hooked":              `desk.Hooked.Hits: 0 → 1 #hook`,
		"split in hook":       ``,
		"split by hook":       `desk.Hooked.Outside: <shared with desk.First> → <not shared>`,
		"split between hooks": `desk.Copy.Best: <shared with desk.Hooked.Best> → <not shared>`,
		"copies by hooks":     ``,
		"accepted split":      `desk.Accepted.Outside: <shared with desk.First> → <not shared> #hook`,
		"accepted omission":   `desk.Accepted.Hits: 0 → 1 #hook`,
		"text":                `desk.Text.Hits: 0 → 1`,
		"promoted":            `desk.Stamped.Hits: 0 → 1`,
	} {
		before, after := k.disturbed(change)
		changes, err := gostate.CompareUpgrade(before, after, gostate.Options{})
		k.check(err)
		if got := summary(changes); got != want {
			t.Errorf("%s: got %s, want %s", change, got, want)
		}
	}
}

// A module of release 0.5.0 does not list the user's packages. Its hooks must not pass for a library's.
func TestSharingAcrossAnUpgradeFromARelease(t *testing.T) {
	k := startKinds(t)
	released, err := gostate.ReadProgram(bytes.ReplaceAll(k.module.Wasm, []byte(":declarations"), []byte(":xxxxxxxxxxxx")))
	if err != nil || released.HasDeclarations() {
		t.Fatalf("the module still has declarations, or cannot be read: %v", err)
	}

	k.disturbed("nothing")
	before, err := released.Open(k.canister().Memory)
	k.check(err)
	k.call("disturb", "%q", "split by hook")

	changes, err := gostate.CompareUpgrade(before, k.state(), gostate.Options{})
	k.check(err)
	if got, want := summary(changes), `desk.Hooked.Outside: <shared with desk.First> → <not shared>`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
