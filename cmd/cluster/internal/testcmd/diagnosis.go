package testcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/fuzz/diagnose"
)

// maxDiagnoses is the number of one command's failures that are shrunk and printed. Later ones are mostly the same.
const maxDiagnoses = 3

// privateData begins the note of a story about --data.
const privateData = "Fields and log lines are left out, since --data may be private. "

// CheckShowState validates --show for a command whose only choice is "state".
func CheckShowState(show []string) error {
	if slices.ContainsFunc(show, func(what string) bool { return what != chaosrun.ShowState }) {
		return fmt.Errorf("invalid --show %q: want %s", strings.Join(show, ","), chaosrun.ShowState)
	}
	return nil
}

// PrivateNote returns the note of a story that must not show the state, or "" if it may. data and show are the flags.
func PrivateNote(data string, show []string) string {
	if data == "" || slices.Contains(show, chaosrun.ShowState) {
		return ""
	}
	return privateData + "Add --show state to see them."
}

// PrivateFolderNote is like PrivateNote, for a command that keeps its cluster's folder.
func PrivateFolderNote(dir string) string {
	return privateData + "To see the fields: cluster inspect --state" + CommandLine(dir)
}

// Diagnoses makes the stories of the false properties in one command's runs.
type Diagnoses struct {
	tests NativeTests
	made  int
}

// NewDiagnoses returns the Diagnoses of a command with these values of --module. slow is as in NativeTests.
func NewDiagnoses(modules []string, slow func(step string) (done func())) *Diagnoses {
	return &Diagnoses{tests: NativeTests{Modules: modules, Slow: slow}}
}

// Story returns the story of a run, or nil, and adds it to the run's report. Without a report, a native test goes into
// the folder evidence. After maxDiagnoses runs, only reports get a story, which is not shrunk.
func (d *Diagnoses) Story(ctx context.Context, c diagnose.Config, source diagnose.Source,
	evidence string) *story.Story {
	c.Brief = d.made >= maxDiagnoses
	if !c.Applies() || c.Brief && c.Report == "" {
		return nil
	}

	done := d.tests.Slow("a property is false: replaying its calls")
	found := diagnose.Run(ctx, c, source)
	done()
	if found == nil {
		return nil
	}
	if !c.Brief && found.Story.HasSteps() && !IsFSM(c.Modules, found.Canister) {
		d.tests.Add(ctx, found.Canister, &found.Account, cmp.Or(c.Report, evidence))
	}
	d.made++

	if c.Report != "" {
		if err := diagnose.AddToReport(c.Report, found.Story); err != nil {
			found.Story.Notes = append(found.Story.Notes, fmt.Sprintf("The report lacks these calls: %v.", err))
		}
	}
	if c.Brief {
		return nil
	}
	return found.Story
}
