package testcmd

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// ShardFlag is --shard.
type ShardFlag struct {
	Text string
	campaign.Shard
	// Summary is nil unless the campaign has a folder.
	Summary *campaign.Recorder
	// Page is the path of the page of a campaign that is not split into shards, or "".
	Page string
	// inputs has the hashes of the files that the application has read.
	inputs []string
}

// Parse sets Shard. given says whether the flag was set.
func (s *ShardFlag) Parse(given bool) error {
	if s.Shard = campaign.Whole; !given {
		return nil
	}
	return s.UnmarshalText([]byte(s.Text))
}

// Record keeps the shard's summary in dir while run runs, and returns run's result. run sets the summary's State. With
// s.page, it finally writes that page instead.
func (s *ShardFlag) Record(dir string, id campaign.Identity, run func() error) (err error) {
	if s.Text == "" && s.Page == "" || dir == "" {
		return undecidedIfMissing(run())
	}
	if id.Build, err = identifyBuild(); err != nil {
		return err
	}

	// A summary on disk would keep a later campaign, with other seeds, from using the same folder.
	if s.Page != "" {
		s.Summary = campaign.BeginInMemory(s.Shard, id)
	} else if s.Summary, err = campaign.Begin(dir, s.Shard, id); err != nil {
		return fmt.Errorf("--out: %w", err)
	}

	err = undecidedIfMissing(run())
	exit := ExitOf(err)
	switch {
	case exit.Err != nil && (exit.Code != cli.ExitUndecided || callresult.Missing(exit.Err.Error()) != ""):
		s.Summary.State, s.Summary.Error = campaign.Failed, exit.Err.Error()
	case s.Summary.State == campaign.Running:
		s.Summary.State = campaign.Interrupted
	}

	failed := s.Summary.Save()
	if hasBegun := s.Summary.Runs.Total() > 0 || s.Summary.Reachable != nil; s.Page != "" && hasBegun {
		failed = campaign.MergeOne(dir, &s.Summary.Summary).WritePage(dir)
	}
	if failed != nil {
		return ExitAlso(exit, fmt.Errorf("--out: %w", failed))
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

// Watch makes app, which is not open yet, note the files that it reads.
func (s *ShardFlag) Watch(app *application.App) {
	if s.Summary == nil {
		return
	}
	read := app.Read
	app.Read = func(path string, limit int64) ([]byte, error) {
		content, err := read(path, limit)
		s.inputs = append(s.inputs, fmt.Sprintf("%x", sha256.Sum256(content)))
		return content, err
	}
}

// IdentifyProgram records a hash of the open application: its modules, its state, the files that it has read, and
// more.
func (s *ShardFlag) IdentifyProgram(app *application.App, more ...[]byte) {
	if s.Summary == nil {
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
	s.Summary.Program = fmt.Sprintf("%.100s (sha256 %.8x)", strings.Join(names, ", "), hash.Sum(nil))
	s.Summary.Terms = goterms.Of(app.Modules...)
	s.Summary.Progress(true)
}

// IdentifyMachine is like identifyProgram for a raft.FSM that runs natively. id is the hash of its source.
func (s *ShardFlag) IdentifyMachine(name, id string) {
	if s.Summary != nil {
		s.Summary.Program = fmt.Sprintf("%.100s (sha256 %.16s)", name, id)
		s.Summary.Progress(true)
	}
}

// CampaignCommand returns the command line without the flags that may differ between the shards of a campaign.
func CampaignCommand(c *cobra.Command) string {
	return GivenCommand(c, "shard", "seeds", "budget", "jobs", "sim", "listen", "corpus", "module-cache", "verbose")
}
