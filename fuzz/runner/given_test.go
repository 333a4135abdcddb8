package runner

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
)

func TestAFlagsArgumentIsGivenToAnyProgram(t *testing.T) {
	target := &Target{Config: Config{Messages: []workload.Message{{Canister: "shop", Method: "put", Arg: []byte("a")}}}}
	shop, other := &App{Canister: &Canister{}}, &App{Canister: &Canister{}}
	shop.Name = "shop"
	other.Name = "other"
	if !target.IsGiven(shop, []byte("a")) || target.IsGiven(shop, []byte("b")) || target.IsGiven(other, []byte("a")) {
		t.Error("only that argument of that program is given")
	}
}
