package ctl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

// The old module has used 38 of the default 40 billion units.
func TestAdviceAfterAnUpgradeStartsFromTheDefaultFuel(t *testing.T) {
	advice := new(ClientOptions).limitAdvice(outcome{kind: fsm.KindUpgrade, canister: "shop"},
		"the limit of 2000000000 units of fuel is used up")
	if got := fmt.Sprint(advice); !strings.Contains(got, "InstallFuel=400000000000") {
		t.Errorf("got %q, want ten times the default", got)
	}
}
