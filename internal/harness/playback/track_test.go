package playback

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
)

func TestRetryInventsNoNumberThatAnUnmarshalerMayRefuse(t *testing.T) {
	methods := clientjson.Load([]byte(`{"shapes":[{"kind":"custom"},{"kind":"bool"}],
		"methods":{"percent":{"params":[0,1]},"amount":{"params":[1,0]}}}`))
	arg, err := candid.Encode("(50 : int64, true)", nil)
	if err != nil {
		t.Fatal(err)
	}

	for method, stays := range map[string]bool{"percent": true, "amount": false} {
		retry := newTrack(Sequence{{Method: method, Arg: arg, At: rehearsed, inJSON: methods[method]}}, rehearsed)
		retry.retries = 1
		if got := retry.argument(rehearsed, rand.New(rand.NewPCG(1, 1))); bytes.Equal(got, arg) != stays {
			t.Errorf("%s: the retry of % x is % x", method, arg, got)
		}
	}
}
