package state

import (
	"bytes"
	"container/list"
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// Row is exported for JSON.
type Row struct{ ID int }

// rowIndex has a hook, since it has a function.
type rowIndex struct {
	rows   []*Row
	counts map[int]int
	less   func(a, b int) bool
}

func (x *rowIndex) MarshalBinary() ([]byte, error)    { return json.Marshal(x.rows) }
func (x *rowIndex) UnmarshalBinary(data []byte) error { return json.Unmarshal(data, &x.rows) }

func TestHookCanBeAdded(t *testing.T) {
	type unhooked rowIndex
	old := only(&unhooked{less: ascending})
	load := upgrade(t, own, old, func() { old.a.rows = []*Row{{1}} })
	next := only(&rowIndex{less: ascending})
	if expectError(t, load(next), ""); len(next.a.rows) != 1 || !next.a.less(1, 2) {
		t.Errorf("the index is %v", next.a)
	}

	root := new(rowIndex)
	if expectError(t, loadInto(own, save(t, &unhooked{rows: []*Row{{1}}}), root), ""); len(root.rows) != 1 {
		t.Errorf("the state is %v", root)
	}
}

// keyed has a hook that keeps its bytes.
type keyed struct {
	key  []byte
	hash func()
}

func (k *keyed) MarshalBinary() ([]byte, error)    { return k.key, nil }
func (k *keyed) UnmarshalBinary(data []byte) error { k.key = data; return nil }

var staticRow Row

func TestHookMustNotSplitAnObject(t *testing.T) {
	const split = "is saved by rowIndex.MarshalBinary, and shares an object with fields."
	row, key := &Row{1}, []byte("key")
	index := func(rows ...*Row) *rowIndex { return &rowIndex{rows: rows} }
	dropping := own
	dropping.Dropped = []string{"rowIndex.MarshalBinary"}

	for _, c := range []struct {
		name     string
		old, new any
		err      string
	}{
		{"beside", both(index(row), map[int]*Row{1: row}), new(fields[*rowIndex, map[int]*Row]), split + "b"},
		{"interior", both(index(row), &row.ID), new(fields[*rowIndex, *int]), split + "b"},
		{"in a map", both(map[int]rowIndex{1: *index(row)}, row), new(fields[map[int]rowIndex, *Row]), split + "b"},
		{"two hooks", both(index(row), index(row)), new(fields[*rowIndex, *rowIndex]), "with rowIndex.rows"},
		{"apart", both(index(row, row), &Row{1}), new(fields[*rowIndex, *Row]), ""},
		{"bytes", both(&keyed{key: key, hash: nil}, key), new(fields[*keyed, []byte]), ""},
		{"variable", both(index(&staticRow), index(&staticRow)), new(fields[*rowIndex, *rowIndex]), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			data := save(t, c.old)
			expectError(t, loadInto(own, data, c.new), c.err)
			expectError(t, loadInto(dropping, data, c.new), "")
		})
	}

	counts := map[int]int{}
	expectError(t, loadInto(own, save(t, both(&rowIndex{counts: counts}, counts)), new(fields[*rowIndex, map[int]int])), split)
}

// linked has a hook, and pointers into itself.
type linked struct {
	recent list.List
	sets   []fields[func(a, b int) bool, *Row]
}

func (*linked) MarshalBinary() ([]byte, error) { return nil, nil }
func (*linked) UnmarshalBinary([]byte) error   { return nil }

func TestHookMayPointIntoItself(t *testing.T) {
	old := new(onlyA[linked])
	old.a.recent.PushBack(1)
	dropping := own
	dropping.Dropped = []string{"linked.recent"} // which accepts no split
	expectError(t, loadInto(dropping, save(t, old), new(onlyA[linked])), "")
}

func TestHookMustNotSplitAnObjectOfNew(t *testing.T) {
	create := func() *fields[*linked, *Row] {
		row := new(Row)
		return both(&linked{sets: []fields[func(a, b int) bool, *Row]{{ascending, row}}}, row)
	}
	expectError(t, upgrade(t, own, create(), func() {})(create()), "shares an object with fields.b")
}

// reference has a text form for messages, which was not meant as a hook.
type reference struct {
	name   string
	hits   int
	note   any
	at     time.Time
	parts  []string
	buffer *bytes.Buffer
	format func() string
	cache  int `lockstep:"-"`
}

func (r reference) MarshalText() ([]byte, error) { return []byte(r.name), nil }

func (r *reference) UnmarshalText(text []byte) error {
	r.name = string(text)
	r.parts = strings.Split(r.name, "/")
	return nil
}

func TestTextMustNotLoseData(t *testing.T) {
	dropping := own
	dropping.Dropped = []string{"reference.MarshalText"}
	for lost, r := range map[string]reference{
		"":       {name: "a/b", format: t.Name, cache: 1},
		"hits":   {hits: 1},
		"note":   {note: "urgent"},
		"at":     {at: time.Unix(1, 0)},
		"parts":  {name: "a/b", parts: []string{"a", "c"}},
		"buffer": {buffer: bytes.NewBufferString("text")},
	} {
		want := ""
		if lost != "" {
			want = "onlyA.a is saved by reference.MarshalText, which loses the data of reference." + lost
		}
		data := save(t, only([]reference{{name: "whole"}, r}))
		expectError(t, loadInto(own, data, new(onlyA[[]reference])), want)
		expectError(t, loadInto(dropping, data, new(onlyA[[]reference])), "")
	}
}
