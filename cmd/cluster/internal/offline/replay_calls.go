package offline

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/pastcalls"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

// listCalls implements --calls.
func (o *replayOptions) listCalls(c *cobra.Command, past *storedstate.Past) error {
	ranges, notes, err := timeline.Between(past.Timelines, o.since, o.to)
	if err != nil {
		return err
	}
	printWarnings(c, notes)

	// An escape would change the bytes of a json.RawMessage.
	lines := json.NewEncoder(c.OutOrStdout())
	lines.SetEscapeHTML(false)

	lister := pastcalls.Lister{Method: o.method, Each: func(call *pastcalls.Call) error {
		if o.asJSON {
			return lines.Encode(call)
		}
		_, err := fmt.Fprintln(c.OutOrStdout(), call)
		return err
	}}
	for _, r := range ranges {
		if err := lister.List(c.Context(), past.Runner, r); err != nil {
			return err
		}
	}

	summary := fmt.Sprintf("%s %s", display.Count(lister.Listed, "call"), rangesText(ranges))
	if lister.Listed == 0 && len(lister.Others) > 0 {
		slices.Sort(lister.Others)
		summary += "; the methods called there include " + cli.Escape(strings.Join(lister.Others, ", "), "")
	}
	_, err = cli.Println(c.ErrOrStderr(), summary)
	return err
}

func rangesText(ranges []timeline.Range) string {
	var parts []string
	for _, r := range ranges {
		if r.After < r.To {
			parts = append(parts, fmt.Sprintf("%d to %d", r.After+1, r.To))
		}
	}
	if len(parts) == 0 {
		return "in that empty range"
	}
	return "in rounds " + strings.Join(parts, " and ")
}

// findChange implements --until-changed.
func (o *replayOptions) findChange(c *cobra.Command, past *storedstate.Past) error {
	ranges, notes, err := timeline.Between(past.Timelines, o.since, o.to)
	if err != nil {
		return err
	}
	search := pastcalls.Search{Runner: past.Runner, Path: o.untilChanged, Familiar: !o.asJSON,
		Warn: func(text string) { printWarnings(c, []string{text}) }}
	change, err := search.Run(c.Context(), ranges)
	if err != nil {
		return err
	}
	change.Caveats = append(change.Caveats, notes...)
	if past.HasGaps() && (o.since.IsZero() || !change.Changed && o.to.IsZero()) {
		change.Caveats = append(change.Caveats, "missing or unusable rounds were not searched; the warnings name them")
	}

	if o.asJSON {
		err = cli.PrintJSON(c, change)
	} else {
		o.printChange(c.OutOrStdout(), change, ranges)
	}
	if err == nil && !change.Changed {
		return &cli.ExitError{Code: cli.ExitUndecided}
	}
	return err
}

func (o *replayOptions) printChange(w io.Writer, change *pastcalls.Change, ranges []timeline.Range) {
	path := cli.Escape(change.Path, "")
	switch {
	case !change.Changed:
		cli.Printf(w, "no change of %s was found %s\n", path, rangesText(ranges))
	case change.InGap:
		cli.Printf(w, "%s changes in the gap between rounds %d and %d:\n", path, change.Before, change.Round)
		printEdit(w, change.Edit, "the calls there are not archived")
	default:
		fmt.Fprintf(w, "%s changes in round %d:\n", path, change.Round)
		for _, edit := range append([]pastcalls.Edit{change.Edit}, change.Later...) {
			printEdit(w, edit, "a timer, or a call between programs")
		}
	}

	for _, caveat := range change.Caveats {
		cli.Println(w, "caveat:", caveat)
	}
	if r := ranges[0]; len(change.Caveats) == 0 && r.After < r.To {
		cli.Printf(w, "it was compared after each of the rounds %d to %d, so no change there was missed\n",
			r.After+1, min(cmp.Or(change.Round, r.To), r.To))
	}
	if change.Before > 0 {
		o.printNextSteps(w, change)
	}
}

// printEdit prints a call, or else the given cause, and its changes.
func printEdit(w io.Writer, edit pastcalls.Edit, cause string) {
	if edit.Call != nil {
		cause = edit.Call.String()
	}
	fmt.Fprintf(w, "  %s\n", cause)
	for _, field := range edit.Changes {
		fmt.Fprintf(w, "    %v\n", field)
	}
	if edit.More > 0 {
		fmt.Fprintf(w, "    and %d more\n", edit.More)
	}
}

func (o *replayOptions) printNextSteps(w io.Writer, change *pastcalls.Change) {
	command := "cluster restore " + cli.QuoteArg(change.Source)
	if !archive.Is(change.Source) {
		command = "cluster import " + cli.QuoteArg(change.Source)
	}
	if o.from != "" {
		command += " --from " + cli.QuoteArg(o.from)
	}
	cli.Printf(w, "search the later rounds with --since %d\n", change.Round+1)
	cli.Printf(w, "restore the state before the change with: %s --to %d --data DIR\n", command, change.Before)
	if change.Earlier > 0 {
		cli.Printf(w, "that also leaves out %s of the same round\n",
			display.Count(uint64(change.Earlier), "earlier call"))
	}
}
