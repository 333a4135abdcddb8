package fsmtest

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// To make a seed reproducible, each seed's clusters run in their own process under package exact, which makes the Go
// runtime deterministic. A seed then behaves the same alone and among others. Every input of such a process affects the
// run, even the length of a path, so this file hides everything that varies between invocations of go test.

// clusters runs the simulated clusters of a job, each seed in a deterministic child process, until one finds a failure.
// If a child cannot be run deterministically, one ordinary process runs the remaining seeds, and inexact is the reason.
func (rn *runner) clusters(job childJob) (all verdict, inexact error) {
	began := time.Now()
	for round := range job.Rounds {
		for seed := job.First; seed <= job.Last && (job.Most == 0 || time.Since(began) < job.Most); seed++ {
			v, err := rn.exactSeed(childJob{Run: job.Run, Part: clusterPart, First: seed, Last: seed, Rounds: 1, Order: round, defaultLimits: job.Most > 0})
			if err != nil && v.Text == "" {
				job.First = seed
				all.merge(v.unconfirmed) // the rerun replaces the counts of this run, but not what it observed
				v = rn.inVirtualTime(job)
			}
			all.add(v.tally)
			v.tally = all.tally
			if all = v; err != nil || v.Text != "" {
				return all, err
			}
		}
	}
	return all, nil
}

// exactSeed runs one seed in a deterministic child process. If that finds a failure, a second process repeats the run
// and shrinks the scenario. A non-nil error says why the run was not deterministic; the verdict may still hold a
// failure.
//
// One process for all seeds would make each seed depend on those before it. One for each scenario would repeat the
// user's set-up for hundreds of shrunk scenarios. The process keeps the user's environment variables, though they
// become part of its run: without them it might test another machine.
func (rn *runner) exactSeed(job childJob) (verdict, error) {
	job.Manner = exactSearch
	found, err := rn.runChild(job, runExactly)
	if found.Text == "" {
		if err == nil && found.Unfinished != "" {
			err = errors.New(found.Unfinished)
		}
		return found, err
	}
	job.Manner = exactShrink
	short, later := rn.runChild(job, runExactly)
	if err = cmp.Or(err, later); err == nil && short.Trace != found.Trace {
		err = errors.New("two processes of one seed ran differently")
	}
	found.Text = cmp.Or(short.Text, found.Text)
	return found, err
}

// volatileEnv lists the environment variables that shells, make and go test change between invocations. They are
// removed from a deterministic child's environment.
var volatileEnv = []string{"_", "SHLVL", "OLDPWD", "MAKEFLAGS", "MAKELEVEL", "MFLAGS", "GOCOVERDIR"}

// runExactly is the launcher that runs the child deterministically, with package exact. It returns an error if the
// child fails, or if it finishes but package exact warns of nondeterminism.
func runExactly(child *exec.Cmd, job childJob, dir string) error {
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer folder.Close()
	// go test builds the binary in a folder with a random name, so run it through a hard link at a fixed path. If no
	// link can be made, at least give it a fixed os.Args[0].
	if link := filepath.Join(dir, filepath.Base(child.Path)); os.Link(child.Path, link) == nil {
		child.Path, child.Args[0] = link, filepath.Join(inheritedDir, filepath.Base(link))
	} else {
		child.Args[0] = "/proc/self/exe"
	}
	child.ExtraFiles = []*os.File{folder}
	child.Env = job.environment(slices.DeleteFunc(slices.Sorted(slices.Values(initialEnv)), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(volatileEnv, name)
	}), inheritedDir)
	run, err := exact.Start(child, exact.Options{Seed: job.First*repeats + uint64(job.Order), Calm: true, FakePID: true})
	if err != nil {
		return err
	}
	if err := run.Wait(); err != nil {
		return err
	}
	if doubts := run.Doubts(); len(doubts) > 0 {
		return fmt.Errorf("the test's process was not deterministic: %s", strings.Join(doubts, "; "))
	}
	return nil
}

// inheritedDir is the fixed path at which every deterministic child process finds its temporary folder.
const inheritedDir = "/proc/self/fd/3"
