package chaoscmd

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// briefOutput is the default output of `cluster run`: what runs, warnings and the verdict. All else goes to the
// progress line, which only a terminal shows.
type briefOutput struct {
	c       *cobra.Command
	options *runOptions
	cluster *localcluster.Cluster
	terms   goterms.Terms
	own     bool // the cluster has programs of the user's

	mu     sync.Mutex // guards what is printed
	warned bool       // of a replica that cannot take checkpoints
}

func newBriefOutput(c *cobra.Command, o *runOptions) *briefOutput {
	return &briefOutput{c: c, options: o, terms: cli.Terms(c)}
}

func (b *briefOutput) started(c *localcluster.Cluster) {
	b.cluster = c
	o := b.options
	b.row("cluster", fmt.Sprintf("%s, the first at http://%s (--verbose prints details)",
		display.Count(uint64(len(c.Members())), "replica"), c.Members()[0].HTTP))
	if !c.Fresh() {
		b.print("folder   " + c.Path() + " (continued)\n")
	}
	b.row("workload", b.terms.Render(wording.Within(o.workload, application.GeneratedCalls)))
	b.row("clients", fmt.Sprintf("%d, %s, seed %d", o.clients, o.length(), o.seed))
	cli.SetStep(b.c, "starting the replicas")
}

func (b *briefOutput) row(label, text string) {
	b.print(cli.Fill(testcmd.RunWidth, testcmd.BriefLabel(label), testcmd.BriefIndent,
		cli.Phrases(display.OneLine(text))) + "\n")
}

func (b *briefOutput) print(text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	fmt.Fprint(b.c.OutOrStdout(), text)
}

func (b *briefOutput) say(text string) { b.print(cli.Fit(b.c.OutOrStdout(), text+"\n")) }

func (b *briefOutput) installed(canisters []chaos.Canister) {
	b.own = true
	b.terms = cli.Terms(b.c)
	for _, line := range testcmd.ProgramLines(canisters, b.terms) {
		b.print(line + "\n")
	}
}

func (b *briefOutput) ready(chaos.Equipment) { cli.SetStep(b.c, "starting the clients") }

func (b *briefOutput) progressed(p chaos.Progress) {
	cli.SetStep(b.c, fmt.Sprintf("%s compared, %s a second", display.Count(p.Compared, "round"),
		display.Count(uint64(p.MessagesPerSecond+0.5), "message")))

	// A run without a time limit would otherwise fill the disk unnoticed.
	for _, r := range p.Replicas {
		if r.CheckpointFailure != "" && !b.warned {
			b.warned = true
			b.say(display.OneLine(fmt.Sprintf("warning: %s cannot take checkpoints: %s", r.Name, r.CheckpointFailure)))
		}
	}
}

func (b *briefOutput) ending(why string) { b.say(why) }

func (b *briefOutput) settling() {
	cli.SetStep(b.c, "waiting for every replica to reach the newest round")
}

func (b *briefOutput) judging(step string, _ time.Duration) { cli.SetStep(b.c, step) }

func (b *briefOutput) verdict(v *chaos.Verdict, told *story.Story) error {
	cli.SetStep(b.c, "")
	var text strings.Builder
	if t := v.Traffic; t.Refused+t.Unknown > 0 {
		fmt.Fprintf(&text, "warning: calls refused: %d; with an unknown outcome: %d; the last error: %s\n",
			t.Refused, t.Unknown, display.OneLine(t.LastError))
	}
	if b.own {
		text.WriteString(b.terms.Render(trapWarnings(v.Traffic.Methods, v.Sentence)))
	}

	w := b.c.OutOrStdout()
	fmt.Fprintf(&text, "\n%s\n%s", display.OneLine(b.terms.Render(wording.Of(v, v.Sentence))), told.Text())
	if !b.cluster.Temporary() {
		fmt.Fprintf(&text, "data and logs: %s\n", b.cluster.Path())
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	return cli.Paint(w, text.String())
}
