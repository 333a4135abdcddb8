package chaosrun

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/testdata"
)

// generators returns Runners that can generate plans for the built-in workloads, but not run them.
func generators() map[string]Runner {
	c := Config{App: new(application.App)}
	return map[string]Runner{"simulated": &Simulator{config: c}, "real": &processes{config: c}}
}

// A workload or tracker that no seed chooses is never tested under faults.
func TestSeedsChooseEveryWorkloadAndTracker(t *testing.T) {
	chosen := map[string]bool{}
	for _, r := range generators() {
		for seed := range uint64(120) {
			p := r.Generate(seed, plan.Shape{})
			chosen["workload "+p.Workload.Name] = true
			for _, o := range p.Replicas {
				chosen["tracker "+o.Tracker] = true
			}
		}
	}
	for _, name := range testdata.Workloads() {
		if !chosen["workload "+name] {
			t.Errorf("no plan has the workload %s", name)
		}
	}
	for _, name := range memstore.Trackers() {
		if !chosen["tracker "+string(name)] {
			t.Errorf("no plan has the tracker %s", name)
		}
	}
}

func TestGeneratedPlans(t *testing.T) {
	for layer, r := range generators() {
		withKnobs := 0
		for seed := uint64(1); seed <= 60; seed++ {
			p := r.Generate(seed, plan.Shape{})
			parsed, err := plan.Parse(strings.NewReader(p.String()), layer)
			if err != nil || r.Supports(p) != nil || !reflect.DeepEqual(parsed.Replicas, p.Replicas) {
				t.Fatalf("%s seed %d cannot be stored and run: %v, %v\n%s", layer, seed, err, r.Supports(p), p)
			}
			has := func(f func(o plan.Options) bool) bool { return slices.ContainsFunc(p.Replicas, f) }
			if has(func(o plan.Options) bool { return o.Knobs != "" }) {
				withKnobs++
			}
			if has(func(o plan.Options) bool { return o.Opt != "" }) != (seed%10 == 0) {
				t.Errorf("%s seed %d: only every tenth seed chooses optimisation levels\n%s", layer, seed, p)
			}
			fast := []string{"cow", "uffd", "adaptive", "protect"}
			if (p.Workload.Answers != "") != (layer == "simulated" && seed%3 == 0) {
				t.Errorf("%s seed %d: only every third simulated plan has known answers\n%s", layer, seed, p)
			}
			if has(func(o plan.Options) bool { return o.Tracker == "" }) != (seed%4 == 0) {
				t.Errorf("%s seed %d: only every fourth seed has the default tracker\n%s", layer, seed, p)
			}
			if seed%6 != 0 && has(func(o plan.Options) bool { return o.Tracker != "" && !slices.Contains(fast, o.Tracker) }) {
				t.Errorf("%s seed %d: only every sixth seed has slow trackers\n%s", layer, seed, p)
			}
			restarts := slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.Restart })
			if name := p.Workload.Name; (name == "memory" || name == "large") && !restarts {
				t.Errorf("%s seed %d restores no large memory\n%s", layer, seed, p)
			}
		}
		if withKnobs < 30 || withKnobs > 55 {
			t.Errorf("%d of 60 %s plans have knobs, want about three in four", withKnobs, layer)
		}
	}
}

// The seeds of the slow workload "memory" must not slow down a user's program.
func TestUsersWorkloadKeepsItsRate(t *testing.T) {
	shape := plan.Shape{Layer: plan.Sim, Same: true}
	builtin, users := generate(7, shape, plan.Generate, true), generate(7, shape, plan.Generate, false)
	if usual := plan.Generate(7, shape).Workload.Rate; builtin.Workload.Rate >= usual || users.Workload.Rate != usual {
		t.Errorf("rates: built-in %g, user's %g, usual %g", builtin.Workload.Rate, users.Workload.Rate, usual)
	}
}

// Each level of Cranelift compiles a user's module again after every edit.
func TestUsersModulesHaveOneLevelBesideWinch(t *testing.T) {
	for builtin, want := range map[bool][]string{
		false: {"baseline", "speed", "tiered"},
		true:  {"baseline", "none", "speed", "speed-and-size", "tiered"},
	} {
		var levels []string
		for seed := uint64(10); seed <= 200; seed += 10 {
			for _, o := range generate(seed, plan.Shape{Layer: plan.Sim}, plan.Generate, builtin).Replicas {
				levels = append(levels, o.Opt)
			}
		}
		slices.Sort(levels)
		if got := slices.Compact(levels); !slices.Equal(got, want) {
			t.Errorf("built-in %t: the levels are %q, want %q", builtin, got, want)
		}
	}
}
