package tap

import (
	"reflect"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

type config struct {
	Limit int
	Names []string
	Sizes map[string]int
	Start time.Time
	clock func() time.Time
}

func TestAreSearchArgs(t *testing.T) {
	var err error
	searchArg, err = candid.Encode(`(record { limit = 5 : int64; names = vec {} ;
		sizes = vec { record { "b"; 2 : int64 }; record { "a"; 1 : int64 } };
		start = record { "time.sec" = 7 : int64; "time.nsec" = 0 : nat32 } })`, nil)
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		edit func(*config)
		want bool
	}{
		"a nil slice":         {func(*config) {}, true},
		"an empty slice":      {func(c *config) { c.Names = []string{} }, true},
		"another zone":        {func(c *config) { c.Start = c.Start.In(time.FixedZone("", 3600)) }, true},
		"another number":      {func(c *config) { c.Limit++ }, false},
		"another element":     {func(c *config) { c.Names = []string{""} }, false},
		"another entry":       {func(c *config) { c.Sizes["c"] = 3 }, false},
		"another value":       {func(c *config) { c.Sizes["a"] = 3 }, false},
		"an unexported field": {func(c *config) { c.clock = time.Now }, false},
	} {
		given := config{Limit: 5, Sizes: map[string]int{"a": 1, "b": 2}, Start: time.Unix(7, 0)}
		c.edit(&given)
		if got := areSearchArgs([]reflect.Value{reflect.ValueOf(given)}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
