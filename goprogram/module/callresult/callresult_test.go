package callresult

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

func TestStatuses(t *testing.T) {
	want := map[fsm.Status]Class{fsm.StatusReplied: Succeeded, fsm.StatusNoReply: Succeeded, fsm.StatusPending: Pending,
		fsm.StatusRejected: Failed, fsm.StatusTrapped: Failed, fsm.StatusOutOfFuel: Failed, fsm.StatusRefused: Failed}
	for status, class := range want {
		if got := Of(status.String(), nil, nil); got != class {
			t.Errorf("%s has class %d, want %d", status, got, class)
		}
	}
}

func TestReplies(t *testing.T) {
	var manyCases strings.Builder // they sort before Err, and make the type table longer than prefixBytes
	for i := range 2000 {
		fmt.Fprintf(&manyCases, "%d; ", i)
	}
	for _, c := range []struct {
		results, reply string
		want           Class
	}{
		{"variant { Ok; Err : text }", `variant { Err = "no" }`, ErrorReply},
		{"variant { Ok; Err : text }", `variant { Err = "` + strings.Repeat("no", 5000) + `" }`, ErrorReply},
		{"variant { Ok; Err : text }", `variant { Ok }`, Succeeded},
		{"variant { ok; err : nat }", `variant { err = 1 }`, ErrorReply},
		{"variant { Error }", `variant { Error }`, ErrorReply},
		{"variant { success; error : text }", `variant { error = "no" }`, ErrorReply},
		{"variant { " + manyCases.String() + "Err }", `variant { Err }`, ErrorReply},
		{"variant { Ok : variant { Err } }", `variant { Ok = variant { Err } }`, Succeeded},
		{"variant { NotFound }", `variant { NotFound }`, Succeeded},
		{"bool", "false", Succeeded},
		{"text", `"Error"`, Succeeded},
	} {
		d, err := candid.Parse("service : { m : () -> (" + c.results + ") }")
		if err != nil {
			t.Fatal(err)
		}
		reply, err := candid.Encode("("+c.reply+")", d.Methods["m"].Results)
		if err != nil {
			t.Fatal(err)
		}
		if got := Of("replied", reply, nil); got != c.want {
			t.Errorf("%.40s has class %d, want %d", c.reply, got, c.want)
		}
		for n := range min(len(reply), 40) {
			if Of("replied", reply[:n], nil) == ErrorReply && c.want != ErrorReply {
				t.Errorf("the first %d bytes of %.40s are an error", n, c.reply)
			}
		}
	}
}
