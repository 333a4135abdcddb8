package offline

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// inspectedArchive is the JSON of `cluster inspect` for an archive.
type inspectedArchive struct {
	Path    string          `json:"path"`
	Spans   []inspectedSpan `json:"spans"`
	Gaps    []string        `json:"gaps,omitempty"`
	Corrupt []string        `json:"corrupt,omitempty"`
}

type inspectedSpan struct {
	History    string         `json:"history"`
	Identity   string         `json:"identity"`
	FirstRound uint64         `json:"first_round"`
	LastRound  uint64         `json:"last_round"`
	Began      time.Time      `json:"began"`
	Ended      time.Time      `json:"ended"`
	Backups    []archive.Base `json:"backups"`
}

// inspectArchive lists the spans that can be restored.
func inspectArchive(c *cobra.Command, dir string, asJSON bool) error {
	cli.SetStep(c, "reading the rounds of "+dir)
	a, err := archive.Read(c.Context(), dir)
	if err != nil {
		return err
	}
	a.Close()

	out := inspectedArchive{Path: dir, Spans: []inspectedSpan{}, Gaps: a.Gaps}
	var text string
	for _, s := range a.Spans {
		out.Spans = append(out.Spans, inspectedSpan{History: s.History, Identity: s.Last.Identity.String(),
			FirstRound: s.Bases[0].Round, LastRound: s.Last.Round, Began: s.Began.UTC(), Ended: s.Ended().UTC(),
			Backups: s.Bases})
		text += fmt.Sprintln(s)
	}
	for _, gap := range a.Gaps {
		text += fmt.Sprintln("warning:", gap)
	}
	for _, err := range a.Corruption {
		out.Corrupt = append(out.Corrupt, err.Error())
		text += fmt.Sprintln("DAMAGED:", err)
	}

	if asJSON {
		err = cli.WriteIndentedJSON(c.OutOrStdout(), out)
	} else {
		_, err = cli.Printf(c.OutOrStdout(), "%s", text)
	}
	if len(a.Corruption) > 0 {
		return &cli.ExitError{Code: cli.ExitBad, Err: err}
	}
	return cmp.Or(err, checkRestorable(a, dir))
}

func checkRestorable(a *archive.Archive, dir string) error {
	if len(a.Spans) == 0 && len(a.Corruption) == 0 {
		return fmt.Errorf("nothing can be restored from the archive %s: it has no backup yet", dir)
	}
	return nil
}

// verifyArchive is like verifyFolder for the backups and rounds of an archive.
func verifyArchive(c *cobra.Command, dir string, report func(*checked)) (int, error) {
	cli.SetStep(c, "verifying the rounds of "+dir)
	a, err := archive.Read(c.Context(), dir)
	if err != nil {
		return 0, err
	}
	defer a.Close()
	printWarnings(c, a.Gaps)

	for _, base := range a.Bases {
		var result *checked
		err := base.Check()
		if err == nil {
			result, err = verifyBackup(c, base.Path)
		}
		switch {
		case storedstate.IsCorrupt(err):
			result = &checked{Path: base.Path, Fault: err.Error()}
		case err != nil && !isBackup(base.Path):
			result = &checked{Path: base.Path, Note: "it has expired meanwhile"}
		case err != nil:
			return 0, err
		}
		report(result)
	}

	for _, s := range a.Spans {
		report(&checked{Path: s.History, Sound: true, Log: true,
			valid: fmt.Sprintf("rounds %d to %d", s.Bases[0].Round, s.Last.Round)})
	}
	for _, err := range a.Corruption {
		report(&checked{Path: dir, Log: true, Fault: err.Error()})
	}
	return len(a.Bases), checkRestorable(a, dir)
}
