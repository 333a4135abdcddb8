package chaos

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Write prints the verdict as text: the traffic, a table of the replicas, and the sentence. render spells the
// texts that may name a method.
func (v Verdict) Write(w io.Writer, render func(wording.Text) string) error {
	var b strings.Builder
	v.writeTraffic(&b)
	b.WriteString(MethodTable(v.Traffic.Methods, render))
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "\nREPLICA\tSTATE\tROUND\tROOT\tCOMPARED\tSKIPPED\tCKPTS\tRESTARTS\tINSTALLS")
	for _, r := range v.Replicas {
		checkpoints := fmt.Sprint(r.Checkpoints)
		if r.CheckpointsFailed > 0 {
			checkpoints += fmt.Sprintf(" (%d failed)", r.CheckpointsFailed)
		}
		fmt.Fprintf(t, "%s\t%s\t%d\t%s\t%s\t%s\t%s\t%d\t%d\n", r.Name, r.State, r.Round, r.Root.Short(12),
			number(r.Compared), number(r.Skipped), checkpoints, r.Restarts, r.Installs)
	}
	t.Flush() // writes to memory
	if held := v.held(); len(held) > 0 {
		fmt.Fprintf(&b, "\nchecked: %s\n", strings.Join(held, ", "))
	}
	v.writeAudits(&b)
	sentence := render(wording.Of(&v, v.Sentence))
	fmt.Fprintf(&b, "\n%s\n", textfile.Escape(sentence, "")) // it may quote a program
	_, err := io.WriteString(w, b.String())
	return err
}

// held returns the names of the checkers that checked something and found no violation.
func (v Verdict) held() (names []string) {
	for _, f := range v.Checks {
		if f.State == check.Held && f.Checked > 0 {
			names = append(names, f.Checker)
		}
	}
	return names
}

func (v Verdict) writeTraffic(b *strings.Builder) {
	seconds := v.Elapsed.Seconds()
	fmt.Fprintf(b, "%s: %s acknowledged", duration(v.Elapsed), display.Count(v.Traffic.Acknowledged(), "message"))
	if seconds > 0 {
		fmt.Fprintf(b, " (%s a second) in %s (%s a second)", number(uint64(float64(v.Traffic.Acknowledged())/seconds)),
			display.Count(v.Rounds.Rounds, "round"), number(uint64(float64(v.Rounds.Rounds)/seconds)))
	}
	writeStatuses(b, "\nupdates", v.Traffic.Updates, v.Traffic.Latency)
	writeStatuses(b, "\nqueries", v.Traffic.Queries, v.Traffic.QueryLatency)
	if v.Traffic.Refused+v.Traffic.Unknown > 0 {
		fmt.Fprintf(b, "\nerrors: %s refused, %s with an unknown outcome; the last: %s",
			number(v.Traffic.Refused), number(v.Traffic.Unknown), textfile.Escape(v.Traffic.LastError, ""))
	}
	b.WriteString("\n")
}

// writeStatuses prints the number of calls that ended with each status, and their latency.
func writeStatuses(b *strings.Builder, what string, counts map[string]uint64, l Latency) {
	if len(counts) == 0 {
		return
	}
	separator := ": "
	b.WriteString(what)
	for s := fsm.StatusReplied; s <= fsm.StatusStale; s++ {
		if n := counts[s.String()]; n > 0 {
			fmt.Fprintf(b, "%s%s %s", separator, number(n), s)
			separator = ", "
		}
	}
	fmt.Fprintf(b, "; latency p50 %s, p99 %s, longest %s", duration(l.P50), duration(l.P99), duration(l.Max))
}
