package codec

import (
	"reflect"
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

func TestDecodeStoredReadsFormerNames(t *testing.T) {
	type config struct {
		MaxTries int `lockstep:"was=MaxAttempts,Retries"`
	}
	for _, c := range []struct {
		fields, renamed string
		want            int
	}{
		{fields: "max_tries = 1", want: 1},
		{fields: "retries = 2", want: 2, renamed: "Retries MaxTries"},
		{fields: "retries = 0"},
		{fields: "retries = 2; max_attempts = 3", want: 3, renamed: "MaxAttempts MaxTries"},
		{fields: "retries = 2; max_tries = 1", want: 1},
		{fields: "other = 4"},
	} {
		got, names := decodeStored[config](t, c.fields)
		if got.MaxTries != c.want || strings.Join(names.Renamed, ",") != c.renamed {
			t.Errorf("%s: got %d through %q", c.fields, got.MaxTries, names.Renamed)
		}
	}
}

// follows reports whether a version with the type T follows the rename of Workers to Pool.
func follows[T any](t *testing.T) bool {
	_, names := decodeStored[T](t, "workers = 4")
	return names.Follows("Workers Pool")
}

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

	type reused struct {
		Size    int `lockstep:"was=Pool"`
		Workers int
	}
	if follows[reused](t) {
		t.Error("a version that does so during a second rename is followed")
	}
}

func TestRenameIsFollowedBesideAStructWithBothNames(t *testing.T) {
	type config struct {
		A struct {
			Pool int `lockstep:"was=Workers"`
		}
		B struct{ Workers, Pool int }
	}
	_, names := decodeStored[config](t, "a = record { workers = 4 }; b = record { workers = 1; pool = 2 }")
	if !names.Follows("Workers Pool") {
		t.Errorf("the renames are %q", names.Renamed)
	}
}
