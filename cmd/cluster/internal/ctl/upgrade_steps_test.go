package ctl

import (
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/node"
)

// The replicas report in any order, and one may still optimize while the others upgrade.
func TestUpgradeShowsEachStepOnce(t *testing.T) {
	var out strings.Builder
	c := new(cobra.Command)
	c.SetContext(t.Context())
	c.SetErr(&out)

	optimizing := node.StatusReport{Optimizing: []string{"shop"}}
	busy := func(method string) node.StatusReport {
		return node.StatusReport{Busy: &node.BusyReport{Methods: []string{method}}}
	}
	endCompiling := sync.OnceFunc(func() { out.WriteString("compiled\n") })
	steps := &upgradeSteps{command: c, name: "shop", endCompiling: endCompiling}
	for _, s := range []node.StatusReport{
		{}, busy("other:upgrade"), busy("shop.upgrade"), optimizing, optimizing, busy("shop:upgrade"), optimizing,
	} {
		steps.observe(&s)
	}

	const want = "compiled\n" +
		"optimizing the new code of shop, to shorten the pause; calls go on meanwhile …\n" +
		"moving the state of shop to its new code; calls wait meanwhile …\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestStatusWarnsOnceForEachLargeProgram(t *testing.T) {
	report := &node.StatusReport{Canisters: []node.CanisterReport{{ID: 1, Name: "small"},
		{ID: 2, Name: "shop", UpgradeWarning: "it is large"}}}
	got := clusterStatus{{}, {Status: report}, {Status: report}}.upgradeWarnings()
	if len(got) != 1 || got[0] != "warning: shop: it is large." {
		t.Errorf("got %q", got)
	}
}
