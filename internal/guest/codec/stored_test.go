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
		Plain    int
	}
	types := []*Type{new(Types).Of(reflect.TypeFor[[]*config]())}

	for _, c := range []struct {
		fields          string
		want            int
		former, follows string
	}{
		{fields: "max_tries = 1", want: 1, follows: "MaxTries"},
		{fields: "retries = 2", want: 2, former: "Retries", follows: "Retries"},
		{fields: "retries = 0", follows: "Retries"},
		{fields: "retries = 2; max_attempts = 3", want: 3, former: "MaxAttempts", follows: "MaxAttempts"},
		{fields: "retries = 2; max_tries = 1", want: 1, follows: "MaxTries"},
		{fields: "other = 4; plain = 5"},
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
		for _, name := range []string{"MaxAttempts", "MaxTries", "Retries", "Other", "Plain"} {
			isFormer, follows := slices.Contains(names.Former, name), names.Follows(name)
			if isFormer != (name == c.former) || follows != (name == c.follows) {
				t.Errorf("%s: %s is a former name: %t; it is followed: %t", c.fields, name, isFormer, follows)
			}
		}
	}
}
