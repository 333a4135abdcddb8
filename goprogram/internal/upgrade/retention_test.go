package upgrade

import (
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

const retentionSample = `package app
	func New() *T { return nil }
	//lockstep:drop T.old
	type T struct {
		address uintptr
		caches  map[string]*cache
		values  map[string]any
		log     []unreached "lockstep:\"-\""
	}
	func (t *T) Get() int { return 1 }
	type unreached struct{ other int }
	type cache struct{ hits int "lockstep:\"-\"" }
	var calls int
	type row struct{ id int }
	func (r *row) UnmarshalJSON([]byte) error { r.id = 5; return nil }
	type kind int
	func (kind) MarshalText() ([]byte, error) { return nil, nil }
	type label struct{ meta any }
	func (label) MarshalText() ([]byte, error) { return nil, nil }
	type index struct{ rows []row }
	func (x *index) MarshalBinary() ([]byte, error) { return encode(x.rows), nil }
	func (*index) UnmarshalBinary([]byte) error { return nil }
	func encode([]row) []byte { return []byte("a") }`

// storedRetention is the section of retentionSample, as modules have it.
const storedRetention = `{"version":1,"saved":["address","caches","values"],"tagged":["T.log","cache.hits"],` +
	`"unsavable":["T.address"],"hooks":{"index":"8b58716c2280963d","label":"6bfce6703a7d4120"},` +
	`"dropped":["T.old"],"variables":["app.calls"]}`

func TestStoredRetentionParses(t *testing.T) {
	found, _ := analyzeSamples(t, sample{"m", retentionSample})
	if got := found.Retention.Encode(); got != storedRetention {
		t.Errorf("got %s, want %s", got, storedRetention)
	}
	if got := metadata.ParseRetention([]byte(storedRetention)); !reflect.DeepEqual(got, found.Retention) {
		t.Errorf("the stored section is parsed as %+v", got)
	}
}

func TestHashOfAHook(t *testing.T) {
	before := metadata.ParseRetention([]byte(storedRetention)).Hooks["index"]
	for _, edit := range []struct {
		old, new string
		counts   bool
	}{
		{old: "return 1", new: "return 2"},
		{old: "type index", new: "// A comment.\ntype index"},
		{old: "rows []row }", new: "rows []row; meta any }", counts: true},
		{old: "r.id = 5", new: "r.id = 6", counts: true},
		{old: "id int", new: "id, more int", counts: true},
		{old: `"a"`, new: `"b"`, counts: true},
		{old: "error { return nil }", new: "error { panic(0) }", counts: true},
	} {
		found, _ := analyzeSamples(t, sample{"m", strings.Replace(retentionSample, edit.old, edit.new, 1)})
		if changed := found.Retention.Hooks["index"] != before; changed != edit.counts {
			t.Errorf("after the edit to %q, changed is %t", edit.new, changed)
		}
	}
}
