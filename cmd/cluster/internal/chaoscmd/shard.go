package chaoscmd

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/goprogram/callresult"
	"github.com/lockstep-raft/lockstep/internal/harness/goterms"
	"github.com/lockstep-raft/lockstep/internal/run/application"
)

// shardFlag is --shard.
type shardFlag struct {
	text string
	campaign.Shard
	// summary is nil unless the campaign has a folder.
	summary *campaign.Recorder
	// page is the path of the page of a campaign that is not split into shards, or "".
	page string
	// inputs has the hashes of the files that the application has read.
	inputs []string
}

// parse sets Shard. given says whether the flag was set.
func (s *shardFlag) parse(given bool) error {
	if s.Shard = campaign.Whole; !given {
		return nil
	}
	return s.UnmarshalText([]byte(s.text))
}

// record keeps the shard's summary in dir while run runs, and returns run's result. run sets the summary's State. With
// s.page, it finally writes that page instead.
func (s *shardFlag) record(dir string, id campaign.Identity, run func() error) (err error) {
	if s.text == "" && s.page == "" || dir == "" {
		return undecidedIfMissing(run())
	}
	if id.Build, err = identifyBuild(); err != nil {
		return err
	}

	// A summary on disk would keep a later campaign, with other seeds, from using the same folder.
	if s.page != "" {
		s.summary = campaign.BeginInMemory(s.Shard, id)
	} else if s.summary, err = campaign.Begin(dir, s.Shard, id); err != nil {
		return fmt.Errorf("--out: %w", err)
	}

	err = undecidedIfMissing(run())
	exit := exitOf(err)
	switch {
	case exit.Err != nil && (exit.Code != cli.ExitUndecided || callresult.Missing(exit.Err.Error()) != ""):
		s.summary.State, s.summary.Error = campaign.Failed, exit.Err.Error()
	case s.summary.State == campaign.Running:
		s.summary.State = campaign.Interrupted
	}

	failed := s.summary.Save()
	if hasBegun := s.summary.Total() > 0 || s.summary.Reachable != nil; s.page != "" && hasBegun {
		failed = campaign.MergeOne(dir, &s.summary.Summary).WritePage(dir)
	}
	if failed != nil {
		return exitAlso(exit, fmt.Errorf("--out: %w", failed))
	}
	return err
}

// identifyBuild returns the version and the hash of this executable. The version alone does not tell a modified tree
// from its commit.
func identifyBuild() (string, error) {
	f, err := os.Open("/proc/self/exe")
	if err != nil {
		return "", fmt.Errorf("identify this build: %w", err)
	}
	defer f.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, f); err != nil {
		return "", fmt.Errorf("identify this build: %w", err)
	}
	return fmt.Sprintf("%.40s (sha256 %.8x)", cli.BuildVersion().Program(), hash.Sum(nil)), nil
}

// watch makes app, which is not open yet, note the files that it reads.
func (s *shardFlag) watch(app *application.App) {
	if s.summary == nil {
		return
	}
	read := app.Read
	app.Read = func(path string, limit int64) ([]byte, error) {
		content, err := read(path, limit)
		s.inputs = append(s.inputs, fmt.Sprintf("%x", sha256.Sum256(content)))
		return content, err
	}
}

// identifyProgram records a hash of the open application: its modules, its state, the files that it has read, and
// more.
func (s *shardFlag) identifyProgram(app *application.App, more ...[]byte) {
	if s.summary == nil {
		return
	}
	var names []string
	for _, m := range app.Modules {
		names, more = append(names, m.Name), append(more, m.Wasm)
	}
	for _, old := range workload.Versions(app.Modules)[len(app.Modules):] {
		more = append(more, old.Wasm)
	}
	if app.Stored != nil {
		more = append(more, []byte(app.Stored.Root.String()))
	}
	slices.Sort(s.inputs)
	hash := sha256.New()
	fmt.Fprintln(hash, s.inputs)
	for _, content := range more {
		fmt.Fprintf(hash, "%x\n", sha256.Sum256(content))
	}
	if names == nil {
		names = []string{"built-in"}
	}
	s.summary.Program = fmt.Sprintf("%.100s (sha256 %.8x)", strings.Join(names, ", "), hash.Sum(nil))
	s.summary.Terms = goterms.Of(app.Modules...)
	s.summary.Progress(true)
}

// identifyMachine is like identifyProgram for a raft.FSM that runs natively. id is the hash of its source.
func (s *shardFlag) identifyMachine(name, id string) {
	if s.summary != nil {
		s.summary.Program = fmt.Sprintf("%.100s (sha256 %.16s)", name, id)
		s.summary.Progress(true)
	}
}

// campaignCommand returns the command line without the flags that may differ between the shards of a campaign.
func campaignCommand(c *cobra.Command) string {
	return givenCommand(c, "shard", "seeds", "budget", "jobs", "sim", "listen", "corpus", "module-cache", "verbose")
}
