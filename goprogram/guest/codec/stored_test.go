package codec

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// decodeStored decodes a list with one record of these fields.
func decodeStored[T any](t *testing.T, fields string) (T, *Names) {
	t.Helper()
	message, err := candid.Encode("(vec { opt record { "+fields+" } })", nil)
	if err != nil {
		t.Fatal(err)
	}
	values, names, err := DecodeStored(message, []*Type{new(Types).Of(reflect.TypeFor[[]*T]())})
	if err != nil {
		t.Fatal(err)
	}
	return *values[0].Interface().([]*T)[0], names
}

// The annex of a state stores the entries of Renamed, so their places must not change.
func TestDecodeStoredReadsFormerNames(t *testing.T) {
	type config struct {
		MaxTries int `lockstep:"was=MaxAttempts,Retries"`
	}
	for _, c := range []struct {
		fields, renamed string
		want            int
	}{
		{fields: "max_tries = 1", want: 1},
		{fields: "retries = 2", want: 2, renamed: "Retries MaxTries 100fcbff475"},
		{fields: "retries = 0"},
		{fields: "retries = 2; max_attempts = 3", want: 3, renamed: "MaxAttempts MaxTries 100925d9ab2"},
		{fields: "retries = 2; max_tries = 1", want: 1},
		{fields: "other = 4"},
	} {
		got, names := decodeStored[config](t, c.fields)
		if got.MaxTries != c.want || strings.Join(names.Renamed, ",") != c.renamed {
			t.Errorf("%s: got %d through %q", c.fields, got.MaxTries, names.Renamed)
		}
	}
}

type pool struct {
	Pool int `lockstep:"was=Workers"`
}

// followsAll reports whether a version with the type Later follows the renames of one with the type Earlier.
func followsAll[Earlier, Later any](t *testing.T, fields string) bool {
	t.Helper()
	_, earlier := decodeStored[Earlier](t, fields)
	if earlier.Renamed == nil {
		t.Fatal("the earlier version has no renames")
	}
	_, later := decodeStored[Later](t, fields)
	return !slices.ContainsFunc(earlier.Renamed, func(renamed string) bool { return !later.Follows(renamed) })
}

// follows reports whether a version with the type T follows the rename of Workers to Pool.
func follows[T any](t *testing.T) bool { return followsAll[pool, T](t, "workers = 4") }

func TestLaterVersionsFollowARename(t *testing.T) {
	type renamedAgain struct {
		Size int `lockstep:"was=Pool,Workers"`
	}
	if !follows[renamedAgain](t) {
		t.Error("a second rename is not followed")
	}
	if !follows[struct{ Workers int }](t) {
		t.Error("the first version is not followed")
	}
	if follows[struct{ Pool int }](t) {
		t.Error("a version without the tag is followed")
	}
	if follows[struct{ Pool, Workers int }](t) {
		t.Error("a version that gives the name to another field is followed")
	}

	type taggedTaker struct {
		Pool    int
		Workers int `lockstep:"was=Threads"`
	}
	if follows[taggedTaker](t) {
		t.Error("a version that gives the name to a field with a tag is followed")
	}

	type reused struct {
		Size    int `lockstep:"was=Pool"`
		Workers int
	}
	if follows[reused](t) {
		t.Error("a version that does so during a second rename is followed")
	}
}

type pair[X, Y any] struct {
	A X
	B Y
}

func TestEachStructIsJudgedByItsOwnNames(t *testing.T) {
	type both struct{ Workers, Pool int }
	type renamedAgain struct {
		Size int `lockstep:"was=Pool,Workers"`
	}
	const twice = "a = record { workers = 4 }; b = record { workers = 7 }"
	const mixed = "a = record { workers = 4 }; b = record { workers = 1; pool = 2 }"

	if followsAll[pair[pool, pool], pair[pool, struct{ Pool int }]](t, twice) {
		t.Error("one struct's tag stands for that of another")
	}
	if !followsAll[pair[pool, struct{ Workers int }], pair[pool, struct{}]](t, twice) {
		t.Error("a field that another struct drops counts as the renamed one")
	}
	if !followsAll[pair[pool, both], pair[renamedAgain, both]](t, mixed) {
		t.Error("a second rename is not followed if another struct has both names")
	}
	if !followsAll[pair[pool, both], pair[struct{ Workers int }, both]](t, mixed) {
		t.Error("a rename cannot be undone if another struct has both names")
	}
}

func TestAKeyAndItsValueHaveTheirOwnNames(t *testing.T) {
	type byKey[V any] struct {
		M map[struct{ Workers, Pool int }]V
	}
	const fields = "m = vec { record { record { workers = 1; pool = 2 }; record { workers = 4 } } }"
	if !followsAll[byKey[pool], byKey[pool]](t, fields) {
		t.Error("a version does not follow its own rename")
	}
	if followsAll[byKey[pool], byKey[struct{ Pool int }]](t, fields) {
		t.Error("a version without the tag is followed")
	}
}
