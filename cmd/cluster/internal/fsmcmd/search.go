package fsmcmd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Search is a search or a replay of one machine with the native judge. cluster fuzz runs one for a package whose tests
// declare lockstepFSM. NativeRun and Drill use it only to hold their settings.
type Search struct {
	Machine
	Listener
	// Options has the limits and the checks. Run sets its Scratch, Output, Accepted and callbacks.
	Options fsmcheck.Options

	// Corpus is the folder of --corpus, which must exist, or "".
	Corpus string
	// Replays has the values of --replay.
	Replays     []string
	NoUnitTests bool
	// Command is the user's command after "--", or nil.
	Command *record.Command
	// SearchCommand is the command line of cluster fuzz without Command. It searches without recording again.
	SearchCommand string
	// Out is the folder for the machine's own output, or "".
	Out string
	// Upgrade is nil without --upgrade-from.
	Upgrade *Upgrade
}

// Listener receives the events of a search. No function may be nil.
type Listener struct {
	// Phase is called with the name of each phase as it begins, as in fuzz.Listener.
	Phase func(name string)
	// Progress gets a line that describes the current phase, and the phase's duration so far.
	Progress func(seconds float64, line string)
	// Found is called for each violation once the judge has confirmed and shrunk it.
	Found func(*runner.Failure)
	// Built gets the hash of the source. With an upgrade, it is called again with a hash of both versions.
	Built func(id string)
}

// run holds the state of a Search while it runs. Its methods build the machine, gather logs and call the judge.
type run struct {
	*Search
	c *cobra.Command
	// scratch is a temporary folder for the builds and the machines' data.
	scratch string
	// log receives what the machines and the unit tests print.
	log *machineLog
	// built is nil until the machine is built.
	built   *fsmbuild.Built
	outcome Outcome
	// upgrade is nil without --upgrade-from.
	upgrade *upgradeRun
	// commandMu is held while the user's command runs, so that the cleanup after a signal waits for it.
	commandMu sync.Mutex
	// recordingStatus has a line about the progress of a concurrent recording, or nil if there is none.
	recordingStatus atomic.Pointer[string]
}

// Run builds the machine, gathers its logs, and judges them.
func (s *Search) Run(c *cobra.Command) (*runner.Result, error) {
	r := &run{Search: s, c: c, outcome: Outcome{Name: s.Name}, upgrade: newUpgradeRun(s.Name, s.Upgrade, s.Options)}
	files, err := r.readFiles()
	if err == nil {
		err = r.inScratch(func(ctx context.Context) error { return r.buildAndJudge(ctx, files) })
	}
	if err != nil {
		return nil, err
	}

	r.outcome.requireChecks(s.Options)
	r.outcome.keptGoing = s.Options.KeepGoing
	result := r.outcome.Report()
	if u := r.upgrade; u != nil {
		u.outcome.LogNote = r.outcome.LogNote
		addUpgrades(result, len(s.Replays) > 0, u)
	}
	return result, nil
}

// inScratch creates r.scratch and r.log, calls work with a context that a signal cancels, and cleans up.
func (r *run) inScratch(work func(context.Context) error) (err error) {
	if r.log, err = newMachineLog(r.Out); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	if r.scratch, err = newScratch(); err != nil {
		return err
	}

	cleanUp := func() {
		// Even a second signal must not end this process before the command, which is killed within seconds.
		r.commandMu.Lock()
		defer r.commandMu.Unlock()
		cli.RemoveBusy(r.scratch)
	}
	ctx, forget := cli.CancelledBySignalWithUndo(r.c, "ending the search", cleanUp)
	defer forget()
	defer cleanUp()

	err = work(ctx)
	r.Phase("")
	logNote, logErr := r.log.Close()
	if logErr != nil {
		cli.Println(r.c.ErrOrStderr(), "warning: the machine's own output could not be saved:", logErr)
	}

	r.outcome.Interrupted = ctx.Err() != nil
	r.outcome.LogNote = logNote
	if err != nil {
		return commandError(ctx, err, logNote)
	}
	return nil
}

// newScratch creates a temporary folder, and returns its absolute path. The path has no symbolic links, as the sandbox
// requires.
func newScratch() (string, error) {
	parent, err := filepath.Abs(os.TempDir())
	if err == nil {
		parent, err = filepath.EvalSymlinks(parent)
	}
	if err != nil {
		return "", fmt.Errorf("the folder for temporary files: %w", err)
	}
	return os.MkdirTemp(parent, "lockstep-fuzz-")
}

// commandError returns the error that the command reports when err has ended a search without a result. It sets the
// exit code of an interrupt, and adds advice. logNote is Outcome.LogNote.
func commandError(ctx context.Context, err error, logNote string) error {
	switch {
	case errors.As(err, new(*cli.ExitError)):
		return err
	case ctx.Err() != nil:
		return &cli.ExitError{Code: cli.ExitUndecided, Err: errors.New("interrupted: there is no verdict")}
	case errors.Is(err, sandbox.ErrUnavailable):
		host := "Linux 5.13 or newer with Landlock and seccomp"
		if errors.Is(err, syscall.EBUSY) {
			host = "a host where that listener is free"
		}
		return fmt.Errorf("%w, and the machine of lockstepFSM runs only in one. Use %s, or check the machine in "+
			"go test with package fsmtest (see docs/reference/sandbox.md)", err, host)
	case logNote != "":
		return fmt.Errorf("%w\n%s", err, logNote)
	}
	return err
}

// readFiles returns the files of --replay or --corpus, without the corpus files that cannot run. It is called before
// the build, so that a mistake is reported at once.
func (r *run) readFiles() ([]*logfile.File, error) {
	files, err := readReplays(r.Replays)
	if err != nil {
		return nil, fmt.Errorf("--replay: %w", err)
	}

	if r.Corpus != "" {
		var skipped []error
		if files, skipped, err = readCorpus(r.Corpus); err != nil {
			return nil, fmt.Errorf("--corpus: %w", err)
		}
		if r.upgrade == nil {
			var upgrades []error
			files, upgrades = skipUpgrades(files)
			skipped = append(upgrades, skipped...)
		}
		var races []error
		files, races = skipRaces(r.Dir, files)
		r.outcome.addCorpus(len(files), append(skipped, races...))
	}

	if slices.ContainsFunc(files, func(f *logfile.File) bool { return f.FromSequence }) {
		r.outcome.Caveats = append(r.outcome.Caveats,
			"only the entries of files that were saved for WebAssembly were used, without their waits and queries")
	}
	return files, nil
}

// build builds the machine's test binary, and sets r.built.
func (r *run) build(ctx context.Context, o fsmbuild.Options) (err error) {
	if err := r.checkSandbox(ctx); err != nil {
		return err
	}
	if o.Scratch, err = os.MkdirTemp(r.scratch, "build-"); err != nil {
		return err
	}
	r.built, err = fsmbuild.Build(ctx, r.Dir, o)
	return err
}

// needsRace reports whether a flag or a saved violation asks for the race detector.
func (r *run) needsRace(files []*logfile.File) bool {
	return r.Options.Race || slices.ContainsFunc(files, isRace)
}

// buildAndJudge builds the machine of lockstepFSM, and then replays the files or searches.
func (r *run) buildAndJudge(ctx context.Context, files []*logfile.File) error {
	if err := r.build(ctx, fsmbuild.Options{Phase: r.Phase, Race: r.needsRace(files)}); err != nil {
		return err
	}
	r.Phase("")
	r.Built(r.built.ID)
	r.outcome.addBuild(r.built)
	r.outcome.usesLockstepFSM = true

	// Print the warnings now, since the verdict may take long or never come.
	for _, warning := range r.built.Warnings {
		cli.Println(r.c.ErrOrStderr(), "warning:", display.OneLine(warning))
	}

	if len(r.Replays) > 0 {
		return r.replay(ctx, files)
	}
	if r.upgrade != nil {
		return r.searchWithUpgrade(ctx, files)
	}
	return r.recordAndSearch(ctx, files)
}

// searchWithUpgrade judges the upgrade, and then the new version by itself, each with half of the limits.
func (r *run) searchWithUpgrade(ctx context.Context, files []*logfile.File) error {
	if err := r.prepareOld(ctx, !r.NoUnitTests); err != nil {
		return err
	}
	r.Built(fmt.Sprintf("%x", sha256.Sum256([]byte(r.built.ID+r.upgrade.oldID))))

	recorded, err := r.recordCommand(ctx)
	if err == nil {
		recorded, err = r.appendTestLogs(ctx, recorded)
	}
	if err != nil {
		return err
	}

	saved, others := splitUpgrades(files)
	if err := r.searchUpgrade(ctx, saved, append(givenLogs(others), recorded...)); err != nil {
		return err
	}
	r.outcome.Stats.Kills += r.upgrade.outcome.Stats.Kills

	r.Options = halved(r.Options)

	// A search without limits would keep the upgrade's violation from being reported.
	isEndless := r.Options.Steps == 0 && r.Options.Duration == 0
	if isEndless && len(r.upgrade.outcome.Violations) > 0 && !r.Options.KeepGoing {
		return nil
	}

	err = r.search(ctx, others, recorded)
	if err != nil && len(r.upgrade.outcome.Violations) > 0 { // returning the error would hide them
		r.outcome.Undecided = append(r.outcome.Undecided, err.Error())
		return nil
	}
	return err
}

// checkSandbox returns an error if the host has no sandbox. It runs a program that does not exist, which fails only
// after all restrictions are in place. Other errors are left to the first real program.
func (r *run) checkSandbox(ctx context.Context) error {
	_, err := sandbox.Run(ctx, sandbox.Command{Path: filepath.Join(r.scratch, "absent"), Dir: r.scratch, Server: true})
	if errors.Is(err, sandbox.ErrUnavailable) {
		return err
	}
	return nil
}
