package ctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/appproperty"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gonames"
	"github.com/lockstep-raft/lockstep/internal/harness/goterms"
	"github.com/lockstep-raft/lockstep/internal/invariant"
	"github.com/lockstep-raft/lockstep/internal/run/dryrun"
	"github.com/lockstep-raft/lockstep/node"
)

// failOnProperties is the value of `cluster upgrade --fail-on` that guards the upgrade.
const failOnProperties = "properties"

// parseFailOn returns the fsm.Message.Extra that the words of --fail-on ask for, or nil.
func parseFailOn(words []string) (*fsm.MessageExtra, error) {
	var extra *fsm.MessageExtra
	for _, word := range words {
		if strings.TrimSpace(word) != failOnProperties {
			return nil, fmt.Errorf("invalid --fail-on %q: want %s", word, failOnProperties)
		}
		extra = withGuard()
	}
	return extra, nil
}

// withGuard returns the fsm.Message.Extra of a guarded upgrade. The leader lists the invariants.
func withGuard() *fsm.MessageExtra { return &fsm.MessageExtra{Guard: new(fsm.Guard)} }

// checkGuardRules returns an error if the cluster is known to lack guarded upgrades. The replicas would refuse one
// too, but those of earlier releases only as an unknown mode.
func (in inspector) checkGuardRules(ctx context.Context) error {
	need := dryrun.GuardRules
	leader := in.leaderStatus(ctx).Status
	if leader == nil || leader.Role != "leader" || fsm.Rules(leader.Rules) >= need {
		return nil
	}

	// A new leader may not have applied the change of the rule set yet. The read waits for that.
	ctx, cancel := in.limit(ctx)
	defer cancel()
	if _, err := in.client.Limits(ctx); err != nil {
		return nil // the upgrade reports a cluster that cannot be reached
	}
	if leader = in.leaderStatus(ctx).Status; leader == nil || fsm.Rules(leader.Rules) >= need {
		return nil
	}
	return dryrun.GuardRulesError(fsm.Rules(leader.Rules))
}

// breaksInvariant reports whether r is the result of an upgrade that its guard has undone.
func breaksInvariant(r node.Response) bool {
	return r.Status == fsm.StatusRefused && invariant.IsRefusal(r.Text)
}

// invariantLines returns the findings of a guard for a terminal.
func invariantLines(text string, names gonames.Names) (summary string, lines []string) {
	summary, lines = invariant.Lines(text, names.Method)
	for i, line := range lines {
		lines[i] = cli.Escape(line, "")
	}
	return cli.Escape(summary, ""), lines
}

func (u *upgrader) names() gonames.Names { return goterms.Of(*u.module)[u.module.Name] }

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

	names, anyFalse := u.names(), false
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
		anyFalse = anyFalse || verdict == appproperty.Fails
	}

	if anyFalse {
		warnings = append(warnings,
			"the new code is running; --fail-on properties refuses an upgrade that breaks an invariant")
	}
	return warnings
}
