package state

import (
	"bytes"
	"math/big"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// fields and onlyA are versions of a state type.
type fields[A, B any] struct {
	a A
	b B
}

func both[A, B any](a A, b B) *fields[A, B] { return &fields[A, B]{a, b} }

type onlyA[A any] struct{ a A }

func only[A any](a A) *onlyA[A] { return &onlyA[A]{a} }

var staticBuffer bytes.Buffer

func TestTypesChange(t *testing.T) {
	type wider struct {
		name  string
		added bool
		id    int64
	}
	type idOnly struct{ id int }
	shared, number, sameMap := &item{1, "a"}, new(int32), map[int8]int8{}
	locked := &onlyA[sync.Mutex]{}
	locked.a.Lock()
	type square int
	var deep any
	for range maxNesting + 1 {
		deep = box[any]{deep}
	}
	for _, c := range []struct {
		name           string
		old, new, want any
		drop, err      string
	}{
		{name: "added at the top", old: only(1), new: both(7, 8), want: both(1, 8)},
		{name: "added below", old: only([]item{{1, "a"}}), new: only([]wider{{added: true}}),
			want: only([]wider{{"a", false, 1}})},
		{name: "added to an empty struct", old: only(&struct{}{}), new: only(&item{id: 1}), want: only(&item{})},
		{name: "widened", old: both([]int8{-2, 127}, uint8(255)), new: both([]int64{}, int16(-1)),
			want: both([]int64{-2, 127}, int16(255))},
		{name: "interior pointer moves", old: both(&shared.name, shared), new: new(fields[*string, *wider]),
			want: both(&shared.name, &wider{"a", false, 1})},
		{name: "narrowed", old: only(int64(1)), new: only(int32(0)), err: `^onlyA.a had the type int64, .* int32`},
		{name: "sign added", old: only(uint8(1)), new: only(int8(0)), err: `^onlyA.a had the type uint8`},
		{name: "sign removed", old: only(int8(1)), new: only(uint64(0)), err: `^onlyA.a had the type int8`},
		{name: "array", old: only([2]int{}), new: only([3]int{}), err: `^onlyA.a had the type \[2\]int`},
		{name: "retyped below", old: only([]box[int]{}), new: only([]box[string]{}), drop: "onlyA.a",
			err: `^box.value had the type int, and now has the type string`},
		{name: "other marshaled type", old: only(big.NewInt(1)), new: only(new(big.Rat)), err: `^onlyA.a had the type`},
		{name: "retyped and dropped", old: only(1), new: only("new"), drop: "onlyA.a", want: only("new")},
		{name: "directive left behind", old: only("old"), new: only("new"), drop: "onlyA.a", want: only("old")},
		{name: "removed and empty", old: both(1, map[int]int{}), new: only(0), want: only(1)},
		{name: "removed and zero", old: both(1, *both(time.Time{}, big.Int{})), new: only(0), want: only(1)},
		{name: "removed number", old: both(1, 256), new: only(0), err: `^fields.b holds data.*lockstep:drop fields.b`},
		{name: "removed map", old: both(1, map[int]int{0: 0}), new: only(0), err: `^fields.b holds data`},
		{name: "removed slice", old: both(1, []int{0}), new: only(0), err: `^fields.b holds data`},
		{name: "removed time", old: both(1, time.Unix(0, 0)), new: only(0), err: `^fields.b holds data`},
		{name: "removed marshaled", old: both(1, *big.NewInt(1)), new: only(0), err: `^fields.b holds data`},
		{name: "removed pointer", old: both(1, shared), new: only(0), err: `^fields.b holds data`},
		{name: "removed below", old: only([]item{{}, {1, "a"}}), new: only([]idOnly{{id: 1}}), err: `^item.name holds data`},
		{name: "dropped pointer", old: both(shared, shared), new: only(new(item)), drop: "fields.b", want: only(shared)},
		{name: "dropped target", old: both(&shared.name, shared), new: new(fields[*string, *idOnly]), drop: "item.name",
			err: `^fields.a shares memory with`},
		{name: "dropped owner", old: both(&shared.name, shared), new: only(new(string)), drop: "fields.b",
			err: `^onlyA.a points into a item`},
		{name: "dropped part of a key", old: only(map[item]int{{1, "a"}: 1, {1, "b"}: 2}), new: only(map[idOnly]int{}),
			drop: "item.name", err: `^onlyA.a: only 1 of its 2 keys are distinct`},
		{name: "shared pointer splits", old: both(number, number), new: new(fields[*int32, *int64]),
			err: `^fields.b shares memory with fields.a`},
		{name: "shared map splits", old: both(sameMap, sameMap), new: new(fields[map[int8]int8, map[int8]int]),
			err: `^fields.a and fields.b are the same map`},
		{name: "library changes", old: only(*bytes.NewReader(nil)), new: only(strings.Reader{}),
			err: `^onlyA.a: the private fields of the library's type strings.Reader differ`},
		{name: "library's variable", old: only(&staticBuffer), new: only(new(bytes.Buffer)),
			err: `^onlyA.a points to a package variable`},
		{name: "function in an interface", old: only[any](t.Name), new: only[any](nil),
			err: `^onlyA.a holds a func\(\) string, which cannot be saved`},
		{name: "function kept and dropped", old: both(1, []func() string{t.Name}),
			new:  both[int, []func() string](0, nil),
			drop: "fields.b", want: both[int, []func() string](1, nil)},
		{name: "function dropped", old: both[int, any](1, []any{t.Name, 2}), new: only(0), drop: "fields.b", want: only(1)},
		{name: "removed interface", old: both[int, any](1, 0), new: only(0), err: `^fields.b holds data`},
		{name: "undeclared type", old: only[any]([]*wider{}), new: only[any](nil),
			err: `^onlyA.a holds a \[\]\*wider, which the new version does not declare`},
		{name: "namesake", old: only[any](square(1)), new: only[any](nil), err: `^onlyA.a holds a square \(declared in`},
		{name: "narrower interface", old: only[any](1), new: only[figure](nil), err: `^onlyA.a holds a int, which does not impl`},
		{name: "deep interfaces", old: only(deep), new: only[any](nil), err: `^box.value holds a chain of over 100`},
		{name: "locked", old: locked, new: &onlyA[sync.Mutex]{}, err: `^onlyA.a, a sync.Mutex, is in use`},
		{name: "locked and removed", old: locked, new: &struct{}{}, want: &struct{}{}},
		{name: "unmarshaler fails", old: only(indexed{text: "invalid"}), new: only(indexed{}),
			err: `^onlyA.a: .*it is invalid`},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := own
			config.Dropped = []string{c.drop}
			err := Load(save(t, c.old), starting(config, func() any { return c.new }))
			if c.err == "" && (err != nil || !reflect.DeepEqual(c.new, c.want)) {
				t.Errorf("got %v and the error %v, want %v", c.new, err, c.want)
			}
			if c.err != "" && (err == nil || !regexp.MustCompile(c.err).MatchString(err.Error())) {
				t.Errorf("got the error %v, want %s", err, c.err)
			}
		})
	}
}
