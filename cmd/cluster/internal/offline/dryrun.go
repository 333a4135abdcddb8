package offline

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/dryrun"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// RehearseUpgrade implements `cluster upgrade --dry-run`. It is a ctl.Rehearser.
func RehearseUpgrade(c *cobra.Command, o *ctl.ClientOptions, config dryrun.Config) error {
	m := config.Module

	// Bad flags are usage errors, as in every command. All that fails after this point leaves the question open.
	if err := o.WithClient(c, func(context.Context, *node.Client) error { return nil }); err != nil {
		return err
	}

	var report *dryrun.Report
	err := cli.WithScratch(c, func(scratch string) error {
		checkpoint, err := copyLiveState(c, o, filepath.Join(scratch, "state"))
		if err != nil {
			return fmt.Errorf("copy the state: %w", err)
		}
		defer checkpoint.Close()

		cli.SetStep(c, "upgrading the copy")
		config.Cache = filepath.Join(scratch, layout.ModulesDir)
		defer application.RestoreUpgrade(config.Cache, checkpoint, m).Save()
		config.Checkpoint, config.Now, config.Familiar = checkpoint, time.Now(), !o.JSON
		config.Memory = o.UpgradeMemory(c, m.Name)
		report, err = dryrun.Run(config)
		return err
	})
	if err != nil {
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: fmt.Errorf("the upgrade of %s was not rehearsed: %w", m.Name, err)}
	}

	if o.JSON {
		err = cli.PrintJSON(c, report)
	} else {
		_, err = cli.Printf(c.OutOrStdout(), "%s", rehearsalText(report, cli.Terms(c)))
	}
	if err != nil || report.Verdict == verdict.Succeeds {
		return err
	}
	return &cli.ExitError{Code: report.Verdict.ExitCode()}
}

// copyLiveState takes a backup, and unpacks it below dir.
func copyLiveState(c *cobra.Command, o *ctl.ClientOptions, dir string) (*snapshot.Checkpoint, error) {
	var path string
	err := o.WithClient(c, func(ctx context.Context, client *node.Client) error {
		b := &backup{backupOptions: &backupOptions{ClientOptions: *o}, c: c, client: client}
		return b.retry(ctx, func(address string) error {
			return b.download(ctx, address, func(from *node.Backup) (err error) {
				counted := &cli.CountedReader{Reader: from, Command: c, Step: "receiving the state", Size: from.Size}
				path, err = snapshot.Unpack(counted, dir, fsm.Hashing())
				return err
			})
		})
	})
	if err != nil {
		return nil, err
	}
	return snapshot.OpenDir(path)
}

var declarationTexts = map[gostate.Declaration]string{
	gostate.Tagged:  ` (tagged lockstep:"-")`,
	gostate.Dropped: " (//lockstep:drop)",
	gostate.Hooked:  " (inside a hook)",
	gostate.Metric:  " (a metric, which starts again)",
}

// rehearsalText returns a report as lines, of which the last is the verdict.
func rehearsalText(r *dryrun.Report, terms goterms.Terms) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: rehearsed on a copy of round %d; the cluster is unchanged\n", r.Name, r.Round)
	if r.Refusal != "" && r.Guard == "" {
		refusal := cli.Escape(terms.Render(wording.Answer(r.Refusal)), "")
		fmt.Fprintf(&b, "%s\n", ctl.UpgradeRefusalLines(refusal))
		printRisks(&b, r)
		return b.String() + "the upgrade would fail\n"
	}

	printRehearsedFields(&b, r)
	printRehearsedSettings(&b, r)
	printRehearsedCalls(&b, r)
	broken := printRehearsedProperties(&b, r)
	for _, warning := range r.Warnings {
		fmt.Fprintf(&b, "warning: %s\n", cli.Escape(warning, ""))
	}
	for _, reason := range r.NotCompared {
		fmt.Fprintf(&b, "not compared: %s\n", cli.Escape(reason, ""))
	}

	printRisks(&b, r)
	switch {
	case r.Refusal != "":
		return b.String() + "the upgrade would fail, since it breaks an invariant\n"
	case len(r.Risks) > 0:
		return b.String() + "the upgrade would be refused\n"
	}

	fmt.Fprintf(&b, "the upgrade would succeed, with %d%% of its fuel", r.Fuel*100/max(r.MaxFuel, 1))
	switch {
	case len(broken) > 0:
		fmt.Fprintf(&b, ", but leave %s false", strings.Join(broken, ", "))
	case r.Verdict == verdict.Breaks:
		fmt.Fprintf(&b, ", but change the answers of %s", cli.Escape(strings.Join(r.ChangedAnswers(), ", "), ""))
	case len(r.NotCompared) > 0:
		b.WriteString(", but may change more than is listed")
	case r.Verdict == verdict.Undecided:
		fmt.Fprintf(&b, ", but %s may then panic", cli.Escape(strings.Join(r.Suspects(), ", "), ""))
	}
	return b.String() + "\n"
}

func printRisks(w io.Writer, r *dryrun.Report) {
	for _, line := range preflight.Lines(r.Risks) {
		fmt.Fprintln(w, cli.Escape(line, ""))
	}
}

func printRehearsedFields(w io.Writer, r *dryrun.Report) {
	count := uint64(len(r.Changes)) + r.More
	switch {
	case count > 0:
		fmt.Fprintf(w, "%s would change\n", display.Count(count, "field"))
	case len(r.NotCompared) == 0:
		fmt.Fprintln(w, "no field would change")
	}

	for _, g := range r.Fields {
		for _, change := range g.Examples {
			fmt.Fprintf(w, "  %s%s\n", change, declarationTexts[change.Declared])
		}
		if more := g.Count - uint64(len(g.Examples)); more > 0 {
			fmt.Fprintf(w, "    and %d more %s at %s\n", more, g.Kind, g.Field)
		}
		count -= g.Count
	}
	if count > 0 {
		fmt.Fprintf(w, "  and %d more\n", count)
	}
}

// printRehearsedProperties returns the names of the newly false ones.
func printRehearsedProperties(w io.Writer, r *dryrun.Report) (broken []string) {
	var holding uint64
	for _, p := range r.Properties {
		p.Name, p.Reason = cli.Escape(p.Name, ""), cli.Escape(p.Reason, "") // a program's text must not pass for a line
		if p.IsNewlyFalse() {
			broken = append(broken, p.Name)
		}

		switch {
		case p.After == "holds":
			holding++
		case p.After != "fails": // it is among what was not compared
		case p.Before == "holds":
			fmt.Fprintf(w, "%s held before, and afterwards it %s\n", p.Name, p.Reason)
		case p.Before == "fails":
			fmt.Fprintf(w, "%s was false before, and afterwards it %s\n", p.Name, p.Reason)
		case p.Before == "":
			fmt.Fprintf(w, "%s is new, and afterwards it %s\n", p.Name, p.Reason)
		default:
			fmt.Fprintf(w, "%s had no answer before, and afterwards it %s\n", p.Name, p.Reason)
		}
	}

	if holding > 0 {
		fmt.Fprintf(w, "%s would hold\n", display.Count(holding, "property"))
	}
	return broken
}
