package goclient

import (
	"go/types"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/gosource/sourcetest"
)

// Package valuetest checks that no loss lacks a warning. This checks their paths, and the nearest types without one.
func TestLosses(t *testing.T) {
	code := sourcetest.Load(t, "m", `package m
		import ("sync"; "time")
		type Time struct{ wall int }
		func (Time) MarshalJSON() ([]byte, error)
		func (*Time) UnmarshalJSON([]byte) error
		type Big struct{ words int }
		func (*Big) MarshalText() ([]byte, error)
		func (*Big) UnmarshalText([]byte) error
		type Opt[T any] struct{ value T }
		func (Opt[T]) MarshalJSON() ([]byte, error)
		func (*Opt[T]) UnmarshalJSON([]byte) error
		type Checked int
		func (*Checked) UnmarshalJSON([]byte) error
		type Date struct{ Time }
		func (*Date) UnmarshalJSON([]byte) error
		type Own struct{ Time; Extra any }
		func (Own) MarshalJSON() ([]byte, error)
		func (*Own) UnmarshalJSON([]byte) error
		type ByValue struct{ N Big }
		func (ByValue) MarshalJSON() ([]byte, error)
		func (*ByValue) UnmarshalJSON([]byte) error
		type ByPointer struct{ N Big }
		func (*ByPointer) MarshalJSON() ([]byte, error)
		func (*ByPointer) UnmarshalJSON([]byte) error
		type Outer struct{ Inner ByValue }
		func (*Outer) MarshalJSON() ([]byte, error)
		func (*Outer) UnmarshalJSON([]byte) error
		type Wrap struct{ Big }
		func (Wrap) MarshalJSON() ([]byte, error)
		func (*Wrap) UnmarshalJSON([]byte) error
		type A struct{ ID int }
		type B struct{ ID int }
		type Ring struct{ *Ring; N int }
		type Defined Time
		type Tree struct{ Children []*Tree; cache any; Skipped any "json:\"-\"" }

		var fineMap map[Big]map[string]Big
		var fineStamp struct{ Time }
		var fineLocked struct{ sync.Mutex; A; Done struct{}; Mu *sync.Mutex }
		var fineRenamed struct{ A; B "json:\"b\"" }
		var fineKey map[Checked]int
		var fineOwn Own
		var fineWrap Wrap
		var fineOpt Opt[int]
		var fineByPointer ByPointer
		var fineTree Tree

		var row struct{ Cells []map[string]any }
		var booking struct{ Time; Guest string }
		var twins struct{ A; *B }
		var shadow struct{ A; ID string }
		var ring Ring
		var defined struct{ At Defined }
		var checked []Checked
		var date Date
		var list struct{ Items *[]int }
		var opt Opt[Big]
		var optList Opt[[]Big]
		var optTime Opt[time.Time]
		var byValue ByValue
		var outer Outer
		var unnamed []struct{ Time }
		var pointer struct{ *Big }
		var tag struct{ N int "json:\"a'b\"" }`,
		map[string]string{"sync": "package sync; type Mutex struct{ state int }", "time": `package time
			type Time struct{ wall int }
			func (Time) MarshalJSON() ([]byte, error)
			func (*Time) UnmarshalJSON([]byte) error`})

	paths := map[string]string{"row": "v.Cells[][]", "booking": "v.Guest", "twins": "v.A.ID v.B.ID", "shadow": "v.A.ID",
		"ring": "v.Ring", "defined": "v.At", "checked": "v[]", "date": "v", "list": "v.Items", "opt": "v",
		"pointer": "v.Big", "tag": "v.N", "unnamed": "v[]", "optList": "v", "optTime": "v", "byValue": "v",
		"outer": "v"}
	for _, v := range gotypes.Objects[*types.Var](code.Root.Types) {
		var l lossFinder
		l.check(nil, v, "v")

		var got []string
		for _, loss := range l.found {
			got = append(got, loss.path)
		}
		if strings.Join(got, " ") != paths[v.Name()] {
			t.Errorf("%s has losses at %q, want %q", v.Name(), got, paths[v.Name()])
		}
	}
}

func TestSharedFieldGetsOneWarning(t *testing.T) {
	code := sourcetest.Load(t, "m", `package m
		type Row struct{ Extra any }
		func Get(Row) {}
		func List([]Row) {}
		func Put(*Row) {}`, nil)

	var l lossFinder
	for _, fn := range gotypes.Objects[*types.Func](code.Root.Types) {
		l.check(fn, gotypes.Params(fn)[0], "row")
	}
	const want = "the client's Get can change row.Extra (also in List, Put): in an interface, "
	if len(l.found) != 1 || !strings.HasPrefix(l.found[0].String(), want) {
		t.Errorf("got %v, want %s", l.found, want)
	}
}
