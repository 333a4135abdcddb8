package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// CPU times for each mutant, and the limits of one trial.
const (
	simBudget, realBudget, testsBudget = 40 * time.Second, 20 * time.Second, 20 * time.Second
	chaosLimit, testLimit              = 30 * time.Second, 10 * time.Second
)

// lanes is the number of trials that run at a time.
var lanes = min(runtime.NumCPU(), 2)

// trial is one command that may find a mutant.
type trial struct {
	name, program, dir string
	args               []string
	// limit is the CPU time of the baseline. A mutant gets half as much again.
	limit         time.Duration
	deterministic bool
	judge         func(output string, success bool) (o outcome, detail string)
}

// experiment is the directory of a built sample.
type experiment struct {
	dir     string
	mutants []mutant
	journal journal
	user    *syscall.Credential // who runs the trials; nil for the current user
}

// parallel calls do for each item, on all lanes.
func parallel[T any](e *experiment, items []T, do func(*lane, T) error) error {
	queue, errs := make(chan T, len(items)), make([]error, lanes)
	for _, item := range items {
		queue <- item
	}
	close(queue)
	var wg sync.WaitGroup
	for i := range lanes {
		wg.Go(func() {
			var l *lane
			l, errs[i] = newLane(e)
			defer os.RemoveAll(l.dir)
			for item := range queue {
				if errs[i] != nil {
					return
				}
				errs[i] = do(l, item)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// run returns the recorded result of t for a mutant, or runs t and records it.
func (e *experiment) run(l *lane, t trial, id string) (result, error) {
	results, err := e.journal.of(id)
	if r, ok := results[t.name]; ok || err != nil {
		return r, err
	}
	limit := t.limit
	if id != "" {
		limit += limit / 2
	}
	r, err := l.run(t, id, limit)
	if err == nil && id != "" && r.Outcome == found && !t.deterministic && mayBeLoad(r) {
		var again result
		if again, err = l.run(t, id, limit); again.Outcome == passed || len(r.Infected) == 0 {
			r.Outcome = flaky
		}
	}
	if err != nil {
		return r, err
	}
	return r, e.journal.add(r)
}

// mayBeLoad reports whether an overloaded machine could explain a find. It cannot explain a violation of safety.
func mayBeLoad(r result) bool {
	_, checker, ok := strings.Cut(r.Detail, "VIOLATION: ")
	return !ok || len(r.Infected) == 0 || strings.HasPrefix(checker, "liveness") || strings.HasPrefix(checker, "bounded")
}

// hunt runs the trials that infect m until one finds it or hangs, or until they have used the budget.
func (e *experiment) hunt(l *lane, m mutant, s stage) error {
	baseline, err := e.journal.of("")
	if err != nil {
		return err
	}
	total := result{Mutant: m.ID, Trial: s.name, Outcome: unreached}
	for _, t := range s.trials(m) {
		if b := baseline[t.name]; b.Outcome != passed || !slices.Contains(b.Infected, m.ID) {
			continue
		}
		r, err := e.run(l, t, m.ID)
		if err != nil {
			return err
		}
		if total.CPU += r.CPU; r.Outcome != passed {
			total.Outcome, total.Detail = r.Outcome, t.name+": "+r.Detail
		} else if total.Outcome == unreached {
			total.Outcome = passed
		}
		if r.Outcome == found || r.Outcome == hang || total.CPU >= s.budget {
			break
		}
	}
	fmt.Printf("%-9s %5.1f s  %s\n", total.Outcome, total.CPU.Seconds(), m)
	return e.journal.add(total)
}

// stage is one way to find mutants.
type stage struct {
	name   string
	budget time.Duration
	trials func(mutant) []trial
}

// chaosStage runs the baseline of generated plans, from seed 1 on, until each layer has used its budget.
func (e *experiment) chaosStage() (stage, error) {
	type layer struct {
		flag   string
		budget time.Duration
		trials []trial
	}
	sim, real := &layer{flag: "--sim", budget: simBudget}, &layer{flag: "--real", budget: realBudget}
	err := parallel(e, []*layer{sim, real}, func(l *lane, y *layer) error {
		for seed, used := 1, time.Duration(0); used < y.budget; seed++ {
			seeds := fmt.Sprintf("%d-%d", seed, seed) // unlike --seed, it writes no report and does not bisect
			t := trial{name: y.flag + " --seeds " + seeds, program: "cluster", dir: e.dir, limit: chaosLimit,
				args:          []string{"chaos", y.flag, "--seeds", seeds, "--jobs", "1", "--json"},
				deterministic: y == sim, judge: judgeChaos}
			r, err := e.run(l, t, "")
			if err != nil {
				return err
			}
			if used += r.CPU; r.Outcome != passed {
				fmt.Printf("left out, since it is %s without a mutant: %s: %s\n", r.Outcome, t.name, r.Detail)
			}
			if used-r.CPU/2 < y.budget { // the last seed counts if most of it fits
				y.trials = append(y.trials, t)
			}
		}
		return nil
	})
	trials := slices.Concat(sim.trials, real.trials)
	// The baseline has chosen the seeds. The budget only stops a mutant that slows them down.
	return stage{name: "chaos", budget: (simBudget + realBudget) * 5 / 4, trials: func(mutant) []trial { return trials }}, err
}

// judgeChaos reads the output of cluster chaos --json.
func judgeChaos(output string, success bool) (outcome, string) {
	o, detail := undecided, output[max(0, len(output)-300):]
	for line := range strings.Lines(output) {
		var run struct {
			Event, Judgement, Sentence string
			Seed                       uint64
		}
		if json.Unmarshal([]byte(line), &run) != nil || run.Event != "run" || run.Judgement == "agreed" {
			continue
		}
		if detail = fmt.Sprintf("seed %d: %.400s", run.Seed, run.Sentence); run.Judgement == "violation" {
			return found, detail
		}
	}
	if success {
		return passed, ""
	}
	return o, detail
}

// testPackages returns the packages whose tests a mutant gets: its own, node for the packages below node, and bolttest
// for raftguard.
func testPackages(m mutant) []string {
	top, _, _ := strings.Cut(m.File, "/")
	if top == "raftguard" {
		return []string{top, "raftguard/internal/bolttest"}
	}
	return slices.Compact([]string{path.Dir(m.File), top})
}

// testsStage builds the tests of the mutants' packages, and runs the baseline of each test.
func (e *experiment) testsStage(mutants []mutant) (stage, error) {
	var all []trial
	for _, m := range mutants {
		for _, pkg := range testPackages(m) {
			if slices.ContainsFunc(all, func(t trial) bool { return t.dir == pkg }) {
				continue
			}
			trials, err := e.buildTests(pkg)
			if all = append(all, trials...); err != nil {
				return stage{}, err
			}
		}
	}
	err := parallel(e, all, func(l *lane, t trial) error {
		_, err := e.run(l, t, "")
		return err
	})
	baseline, readErr := e.journal.of("")
	slices.SortStableFunc(all, func(a, b trial) int { return cmp.Compare(baseline[a.name].CPU, baseline[b.name].CPU) })
	return stage{name: "tests", budget: testsBudget, trials: func(m mutant) []trial {
		return slices.DeleteFunc(slices.Clone(all), func(t trial) bool { return !slices.Contains(testPackages(m), t.dir) })
	}}, errors.Join(err, readErr)
}

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)

// buildTests returns a trial for each test of pkg.
func (e *experiment) buildTests(pkg string) (trials []trial, err error) {
	program := strings.ReplaceAll(pkg, "/", "_") + ".test"
	files, _ := filepath.Glob(pkg + "/*_test.go")
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for _, match := range testFunction.FindAllStringSubmatch(string(source), -1) {
			trials = append(trials, trial{name: pkg + " " + match[1], program: program, dir: pkg, limit: testLimit,
				args: []string{"-test.run=^" + match[1] + "$", "-test.failfast", "-test.timeout=2m"}, judge: judgeTest})
		}
	}
	return trials, compile(e.dir, program, "./"+pkg, "test", "-c", "-vet=off")
}

func judgeTest(output string, success bool) (outcome, string) {
	if success {
		return passed, ""
	}
	return found, fmt.Sprintf("%.400s", output)
}
