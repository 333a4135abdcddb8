package chaoscmd

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/memstore"
)

// runOutput prints the events of `cluster run`. Its methods are called in the order listed, except say, which may be
// called at any point, and ending, which may also be called from any goroutine.
type runOutput interface {
	started(*localcluster.Cluster)
	say(text string)
	installed([]chaos.Canister)
	ready(chaos.Equipment)
	progressed(chaos.Progress)
	ending(why string)
	settling()
	judging(step string, elapsed time.Duration)
	verdict(*chaos.Verdict, *story.Story) error
}

// textOutput prints the output of --verbose.
type textOutput struct {
	c       *cobra.Command
	options *runOptions
	mu      sync.Mutex // guards what is printed
	w       io.Writer
	screen  *cli.Screen
	cluster *localcluster.Cluster
	step    string // the step of the verdict that is on the screen
}

func newTextOutput(c *cobra.Command, o *runOptions) *textOutput {
	w := c.OutOrStdout()
	return &textOutput{c: c, options: o, w: w, screen: cli.NewScreen(w)}
}

func (t *textOutput) started(c *localcluster.Cluster) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cluster = c
	folder := c.Path()
	switch {
	case c.Temporary():
		folder += " (removed in the end)"
	case !c.Fresh():
		folder += " (continued)"
	}
	var rows strings.Builder
	table := tabwriter.NewWriter(&rows, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "cluster\t%s, %d replicas\n", c.ID(), len(c.Members()))
	for _, line := range t.options.parameters() {
		fmt.Fprintf(table, "%s\t%s\n", line[0], line[1])
	}
	fmt.Fprintf(table, "folder\t%s\n", folder)
	for i, m := range c.Members() {
		fmt.Fprintf(table, "%s\thttp://%s  process %d\n", m.ID, m.HTTP, c.Process(i).PID)
	}
	table.Flush() // writes to memory
	fmt.Fprint(t.w, cli.HangRows(t.w, rows.String()))
	first := c.Members()[0].HTTP
	fmt.Fprintf(t.w, "\ntry         curl http://%s/v1/status\n            cluster status --node %s\n\n", first, first)
	t.screen.Show([]string{"starting replicas, installing canisters …"})
}

func (t *textOutput) say(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.screen.Settle()
	cli.Println(t.w, cli.HangRows(t.w, text))
}

func (t *textOutput) installed(canisters []chaos.Canister) {
	t.say(strings.Join(testcmd.CanisterLines(canisters, cli.Terms(t.c)), "\n"))
}

// length says when the run ends.
func (o *runOptions) length() string {
	switch {
	case o.rounds > 0 && o.duration > 0:
		return fmt.Sprintf("%d rounds, at most %v", o.rounds, o.duration)
	case o.rounds > 0:
		return fmt.Sprintf("%d rounds", o.rounds)
	case o.duration > 0:
		return o.duration.String()
	}
	return "until Ctrl-C"
}

// parameters returns the run's settings, whether given or chosen automatically.
func (o *runOptions) parameters() [][2]string {
	return [][2]string{
		{"workload", o.workload},
		{"seed", fmt.Sprint(o.seed)},
		{"clients", fmt.Sprint(o.clients)},
		{"length", o.length()},
		{"checkpoint", fmt.Sprintf("every %d rounds", o.checkpointEvery)},
	}
}

// ready prints the tracker and optimisation level that the replicas chose.
func (t *textOutput) ready(e chaos.Equipment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.screen.Settle()
	fmt.Fprintf(t.w, "tracker     %s\n", e.Tracker)
	if lacks := memstore.Probe(); lacks.Missing != "" && e.Tracker == string(lacks.Tracker) {
		fmt.Fprintln(t.w, cli.Hang(t.w, "            ", lacks.Missing))
	}
	fmt.Fprintf(t.w, "opt-level   %s\n", e.OptLevel)
}

func (t *textOutput) progressed(p chaos.Progress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.screen.Show(p.Lines())
}

func (t *textOutput) ending(why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.screen.Settle()
	fmt.Fprintln(t.w, why)
}

func (t *textOutput) settling() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.screen.Settle()
	fmt.Fprintln(t.w, "waiting for every replica to reach the newest round …")
}

func (t *textOutput) judging(step string, elapsed time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.step != step {
		t.step = step
		t.screen.Settle()
	}
	t.screen.Show([]string{fmt.Sprintf("%s … %.0fs", step, elapsed.Seconds())})
}

func (t *textOutput) verdict(v *chaos.Verdict, told *story.Story) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintln(t.w)
	var text strings.Builder
	if err := v.Write(&text, cli.Terms(t.c).Render); err != nil {
		return err
	}
	if err := cli.Paint(t.w, text.String()+told.Text()); err != nil {
		return err
	}
	if !t.cluster.Temporary() {
		fmt.Fprintf(t.w, "data and logs: %s\n", t.cluster.Path())
	}
	return nil
}

// jsonOutput prints one JSON object per line. The name of each time field ends with its unit.
type jsonOutput struct {
	c       *cobra.Command
	options *runOptions
	mu      sync.Mutex // guards the encoder
	encoder *json.Encoder
	err     error
}

func newJSONOutput(c *cobra.Command, o *runOptions) *jsonOutput {
	return &jsonOutput{c: c, options: o, encoder: json.NewEncoder(c.OutOrStdout())}
}

func (j *jsonOutput) print(event any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.encoder.Encode(event); j.err == nil {
		j.err = err
	}
}

// startEvent is the first line of the JSON output.
type startEvent struct {
	Event     string         `json:"event"`
	Cluster   string         `json:"cluster"`
	Folder    string         `json:"folder"`
	Temporary bool           `json:"temporary"`
	Continued bool           `json:"continued"`
	Replicas  []startReplica `json:"replicas"`

	Workload        string        `json:"workload"`
	Seed            uint64        `json:"seed"`
	Clients         int           `json:"clients"`
	Duration        time.Duration `json:"duration_ns"`
	Rounds          uint64        `json:"rounds"`
	CheckpointEvery uint64        `json:"checkpoint_every"`
	Tracker         string        `json:"tracker"`
	OptLevel        string        `json:"opt_level"`
}

type startReplica struct {
	localcluster.Member
	PID int    `json:"pid"`
	Log string `json:"log"`
}

func (j *jsonOutput) started(c *localcluster.Cluster) {
	o := j.options
	e := startEvent{
		Event: "start", Cluster: c.ID(), Folder: c.Path(), Temporary: c.Temporary(), Continued: !c.Fresh(),
		Workload: o.workload, Seed: o.seed, Clients: o.clients, Duration: o.duration, Rounds: o.rounds,
		CheckpointEvery: o.checkpointEvery, Tracker: o.tracker, OptLevel: o.optLevel,
	}
	for i, m := range c.Members() {
		e.Replicas = append(e.Replicas, startReplica{m, c.Process(i).PID, c.LogPath(i)})
	}
	j.print(e)
}

// ready prints the tracker and optimisation level that the replicas chose.
func (j *jsonOutput) ready(e chaos.Equipment) {
	j.print(map[string]string{"event": "ready", "tracker": e.Tracker, "opt_level": e.OptLevel})
}

func (j *jsonOutput) installed(canisters []chaos.Canister) {
	j.print(map[string]any{"event": "canisters", "canisters": withSourceNames(canisters, cli.Terms(j.c))})
}

func (j *jsonOutput) say(text string) { j.print(map[string]string{"event": "note", "text": text}) }

func (j *jsonOutput) progressed(p chaos.Progress) {
	j.print(struct {
		Event string `json:"event"`
		chaos.Progress
	}{"progress", p})
}

func (j *jsonOutput) ending(why string) {
	j.print(map[string]string{"event": "ending", "why": strings.SplitN(why, ":", 2)[0]})
}

func (j *jsonOutput) settling() {}

func (j *jsonOutput) judging(string, time.Duration) {}

func (j *jsonOutput) verdict(v *chaos.Verdict, told *story.Story) error {
	j.print(cli.Terms(j.c).JSON(struct {
		Event string `json:"event"`
		*chaos.Verdict
		Story *story.Story `json:"story,omitempty"`
	}{"verdict", v, told}, append(report.EventTexts(v.Checks, nil), wording.Export(v)...)...))
	return j.err
}
