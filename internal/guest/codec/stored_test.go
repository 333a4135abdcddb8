package codec

import (
	"reflect"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestDecodeStoredReadsFormerNames(t *testing.T) {
	type config struct {
		MaxTries int `lockstep:"was=MaxAttempts,Retries"`
	}
	types := []*Type{new(Types).Of(reflect.TypeFor[[]*config]())}

	for _, c := range []struct {
		fields          string
		want            int
		former, skipped string
	}{
		{fields: "max_tries = 1", want: 1},
		{fields: "retries = 2", want: 2, former: "Retries"},
		{fields: "retries = 0"},
		{fields: "retries = 2; max_attempts = 3", want: 3, former: "MaxAttempts", skipped: "Retries"},
		{fields: "retries = 2; max_tries = 1", want: 1, skipped: "Retries"},
		{fields: "other = 4", skipped: "Other"},
	} {
		message, err := candid.Encode("(vec { opt record { "+c.fields+" } })", nil)
		if err != nil {
			t.Fatal(err)
		}
		values, names, err := DecodeStored(message, types)
		if err != nil {
			t.Fatal(err)
		}

		if got := values[0].Interface().([]*config)[0].MaxTries; got != c.want {
			t.Errorf("%s: got %d, want %d", c.fields, got, c.want)
		}
		for _, name := range []string{"MaxAttempts", "Retries", "Other"} {
			if slices.Contains(names.Former, name) != (name == c.former) || names.IsSkipped(name) != (name == c.skipped) {
				t.Errorf("%s: %s is skipped: %t; the former names are %q", c.fields, name, names.IsSkipped(name),
					names.Former)
			}
		}
	}
}
