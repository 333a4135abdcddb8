//go:build linux && amd64

package durabilitytest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/exact"
	"github.com/lockstep-raft/lockstep/chaos/powerloss"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// scenario is a sequence of steps on a data directory. A crash may leave the step under way done or undone.
type scenario struct {
	name  string
	steps int
	// prepare, if not nil, fills the directory with durable files.
	prepare func(dir string)
	// open verifies the directory as a starting replica does. It returns the number of steps that are done, and a
	// function that does step i, from 0. Both panic on any fault.
	open func(dir string) (done int, step func(i int))
}

// fate is what happens to the directory before a process starts.
type fate string

const (
	fresh   fate = "a new directory"
	kept    fate = "a kill"
	dropped fate = "a power loss"
	torn    fate = "a power loss with torn writes"
)

// process is the task of one process of a campaign.
type process struct {
	Scenario string
	After    fate
	Seed     uint64
	// Acknowledged is the number of steps that earlier processes have done or seen.
	Acknowledged int
	// KillAt is the number of the sync at which the process is killed.
	KillAt int
}

const processVariable = "DURABILITY_TEST_PROCESS"

func TestMain(m *testing.M) {
	if text := os.Getenv(processVariable); text != "" {
		var p process
		must(json.Unmarshal([]byte(text), &p))
		p.run()
		return
	}
	m.Run()
}

// run prints the number of steps that are done, after opening the directory and after each step.
func (p *process) run() {
	const disk, dir = "disk", "disk/data/n1"
	s := scenarioNamed(p.Scenario)
	switch p.After {
	case fresh:
		must(errors.Join(os.RemoveAll(disk), os.Mkdir(disk, 0o755)))
		if must(powerloss.Watch(disk)); s.prepare != nil { // watched syncs take no time
			s.prepare(dir)
		}
		must(powerloss.Watch(disk))
	case dropped:
		value(powerloss.Drop(disk))
	case torn:
		value(powerloss.Tear(disk, p.Seed))
	}
	must(powerloss.KillAtSync(disk, p.KillAt))
	done, step := s.open(dir)
	require(done == p.Acknowledged || done == p.Acknowledged+1, "%d steps are done, but %d were acknowledged", done,
		p.Acknowledged)
	for fmt.Println(done); done < s.steps; done++ {
		step(done)
		fmt.Println(done + 1)
	}
	must(powerloss.KillAtSync(disk, 0))
}

// campaign runs a scenario again and again, in a number of processes. Each is killed at a random sync unless it
// finishes. It returns the first failure, and the number of processes that it has run.
func campaign(t *testing.T, s scenario, processes int, ignore func(powerloss.Sync) bool) (int, error) {
	model := &powerloss.Model{Ignore: ignore}
	defer model.Close()
	dir, r := t.TempDir(), rand.New(rand.NewPCG(seed(), 0))
	p := process{Scenario: s.name, After: fresh}
	for i := 1; i <= processes; i++ {
		p.Seed, p.KillAt = r.Uint64(), 1+r.IntN(8<<r.IntN(4))
		verifies := p.Acknowledged == s.steps && p.After != kept
		finished, err := p.start(t, dir, model)
		if err != nil {
			return i, fmt.Errorf("after %s: %w", p.After, err)
		}
		p.After = []fate{kept, kept, dropped, torn, torn, torn}[r.IntN(6)]
		if verifies && finished {
			p.After, p.Acknowledged = fresh, 0
		}
	}
	return processes, nil
}

// start runs the process under the model, and updates Acknowledged. It reports whether the process finished.
func (p *process) start(t *testing.T, dir string, model *powerloss.Model) (finished bool, err error) {
	cmd := exec.Command(value(filepath.Abs(os.Args[0])))
	var stdout, stderr bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &stdout, &stderr
	cmd.Env = []string{processVariable + "=" + string(value(json.Marshal(p)))}
	run, err := exact.Start(cmd, exact.Options{Seed: p.Seed, Observer: model, Calm: true})
	facility.Require(t, err, facility.Ptrace)
	err = run.Wait()
	for line := range strings.FieldsSeq(stdout.String()) {
		p.Acknowledged = value(strconv.Atoi(line))
	}
	if err == nil || cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL {
		return err == nil, nil
	}
	reason, _, _ := strings.Cut(strings.TrimPrefix(stderr.String(), "panic: "), "\n")
	if strings.HasPrefix(reason, "simulate power loss") { // the model has failed, not the store
		t.Fatal(&stderr)
	}
	return false, errors.New(reason)
}

// seed returns LOCKSTEP_SEED, or 0.
func seed() uint64 {
	n, _ := strconv.ParseUint(os.Getenv("LOCKSTEP_SEED"), 10, 64)
	return n
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}

func require(ok bool, format string, args ...any) {
	if !ok {
		panic(fmt.Sprintf(format, args...))
	}
}
