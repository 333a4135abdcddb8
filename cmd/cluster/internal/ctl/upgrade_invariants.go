package ctl

import (
	"context"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fsm/invariant"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node"
)

// breaksInvariant reports whether r is the result of an upgrade that its guard has undone.
func breaksInvariant(r node.Response) bool {
	return r.Status == fsm.StatusRefused && invariant.IsRefusal(r.Text)
}

// invariantLines returns the findings of a guard for a terminal.
func invariantLines(text string, names metadata.Names) (summary string, lines []string) {
	summary, lines = invariant.Lines(text, names.Method)
	for i, line := range lines {
		lines[i] = cli.Escape(line, "")
	}
	return cli.Escape(summary, ""), lines
}

func (u *upgrader) names() metadata.Names { return goterms.Of(*u.module)[u.module.Name] }

// guardWarnings returns the invariants that do not hold after the guarded upgrade with the result r.
func (u *upgrader) guardWarnings(r node.Response) []string {
	_, lines := invariant.Lines(r.Text, u.names().Method)
	return lines
}

// askInvariants queries the invariants after an upgrade without a guard, and returns a warning for each that does not
// hold. Other messages may have run in between.
func (u *upgrader) askInvariants(ctx context.Context) (warnings []string) {
	const unchecked = "the invariants were not all checked after the upgrade: "
	ctx, cancel := within(ctx, min(u.timeout, defaultTimeout)) // the first query waits for a copy of the memory
	defer cancel()

	names := u.names()
	for _, name := range u.module.Properties.Invariants {
		r, err := u.client.Query(ctx, u.module.Name, name, []byte(appproperty.Arg))
		if err != nil {
			return append(warnings, unchecked+err.Error())
		}
		if r.Status == fsm.StatusRefused { // for example, the program is stopped
			return append(warnings, unchecked+r.Text)
		}

		verdict, reason := appproperty.Judge(fsm.Result{Status: r.Status, Reply: r.Reply, Text: r.Text})
		if verdict != appproperty.Holds {
			warnings = append(warnings, "after the upgrade, "+names.Method(name)+" "+reason)
		}
	}
	return warnings
}
