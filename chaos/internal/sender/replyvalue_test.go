package sender

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// The reply's type table is longer than the usual prefix of a long value.
func TestLongErrorIsRecordedAsAnError(t *testing.T) {
	d, err := candid.Parse("service : { m : () -> (variant { Ok : record {" + strings.Repeat("nat;", 50) +
		"}; Err : text }) }")
	if err != nil {
		t.Fatal(err)
	}
	reply, err := candid.Encode(`(variant { Err = "`+strings.Repeat("x", 5000)+`" })`, d.Methods["m"].Results)
	if err != nil {
		t.Fatal(err)
	}
	if v := ReplyValue(reply); callresult.Of("replied", []byte(v.Bytes), nil) != callresult.ErrorReply {
		t.Errorf("the recorded %d of %d bytes are no error", len(v.Bytes), v.Size)
	}
}
