package drill

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

func TestMethodsThatOnlyReturnErrorsAreNoted(t *testing.T) {
	result := Result{Calls: []check.CallCount{
		{Method: "kv.get", Ended: "replied", Calls: 1, Errors: 1},
		{Method: "kv.put", Ended: "replied", Calls: 2, Errors: 1},
	}}
	want := []string{"kv.get only returned errors, which does not fail the drill"}
	if got := wording.Strings(onlyErrors(&result)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
