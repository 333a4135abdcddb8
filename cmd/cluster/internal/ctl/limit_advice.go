package ctl

import (
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// limitAdvice returns advice on how to raise a resource limit, to append to the error of a call that exceeded it. text
// is the call's error text. For any other call it returns nothing.
func (o *ClientOptions) limitAdvice(end outcome, text string) wording.Text {
	installing := end.kind == fsm.KindInstall || end.kind == fsm.KindUpgrade || end.kind == fsm.KindReinstall
	hint, found := wording.FindLimitHint(text, installing)
	if !found {
		return nil
	}

	// The hooks of an upgrade share the limit, and the text has only what was left for the last one. Ten times that may
	// be less than the limit.
	if end.kind == fsm.KindUpgrade && hint.Limit == "InstallFuel" {
		hint.Value = max(hint.Value, fsm.NewestLimits().Canister.InstallFuel)
	}

	command := "cluster limits"
	if len(o.nodes) > 0 {
		command += " --node " + cli.QuoteArg(strings.Join(o.nodes, ","))
	}
	switch {
	case !hint.PerCanister || end.kind == fsm.KindInstall: // a new canister gets the cluster's limits
	case end.response.Status == fsm.StatusRejected:
		// A reject that names a limit comes from another canister, which this one called.
		command += " --canister CALLEE"
	default:
		command += " --canister " + cli.QuoteArg(end.canister)
	}
	if o.caller != "" {
		command += " --caller " + o.caller
	}
	return wording.Within("\n"+hint.Advice(command), wording.Words(" --canister "))
}
