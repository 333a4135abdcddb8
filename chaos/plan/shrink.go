package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
)

// ShrinkLimits bounds the work of Shrink.
type ShrinkLimits struct {
	// Attempts is the most plans to try; 0 means ShrinkAttempts.
	Attempts int
	// Tried, if not nil, is called after every attempt.
	Tried func(Attempt)
}

// Attempt records a plan that Shrink tried.
type Attempt struct {
	// Number counts from 1.
	Number int
	// Change describes how it differs from the smallest plan so far, such as "fewer faults".
	Change string
	Plan   *Plan
	// Failed is set if it fails like the original plan, which makes it the new smallest plan.
	Failed bool
}

// ShrinkAttempts is the default limit on the number of plans that Shrink tries.
const ShrinkAttempts = 200

// Shrunk is the result of Shrink.
type Shrunk struct {
	// Plan is the smallest plan that failed.
	Plan *Plan
	// Attempts is the number of plans that were tried, Kept the number of them that failed and were smaller.
	Attempts, Kept int
	// Exhausted is set if the search stopped at ShrinkLimits.Attempts, so that a smaller failing plan may exist.
	Exhausted bool
}

// errAttempts ends a search that has used up its attempts.
var errAttempts = errors.New("no attempts left")

// Shrink looks for a smaller plan that still fails, as judged by the callback. It tries fewer faults (delta debugging),
// simpler faults, a smaller workload, earlier faults, a shorter run, a plainer cluster and fewer knobs. It repeats
// these passes until none succeeds. p is assumed to fail, and is not modified. A plan within its fault budget stays
// within it, since exceeding it would cause a different failure.
//
// If runs are nondeterministic, the callback should run each plan a few times. If it returns an error or ctx ends,
// Shrink returns the error with the best result so far.
func Shrink(ctx context.Context, p *Plan, fails func(context.Context, *Plan) (bool, error), l ShrinkLimits) (Shrunk, error) {
	if l.Attempts == 0 {
		l.Attempts = ShrinkAttempts
	}
	s := &shrinker{ctx: ctx, fails: fails, limits: l, best: p.Clone(), tried: map[string]bool{p.String(): true}}
	err := s.run()
	if errors.Is(err, errAttempts) {
		s.exhausted, err = true, nil
	}
	return Shrunk{Plan: s.best, Attempts: s.attempts, Kept: s.kept, Exhausted: s.exhausted}, err
}

type shrinker struct {
	ctx            context.Context
	fails          func(context.Context, *Plan) (bool, error)
	limits         ShrinkLimits
	best           *Plan
	change         string // the name of the current pass
	tried          map[string]bool
	attempts, kept int
	exhausted      bool
}

func (s *shrinker) run() error {
	for {
		before := s.kept
		for _, pass := range []struct {
			change string
			run    func() error
		}{
			{"fewer faults", s.fewerFaults}, {"simpler faults", s.simplerFaults}, {"less work", s.smallerWorkload},
			{"earlier faults", s.earlierFaults}, {"less time", s.shorterTime}, {"plainer replicas", s.plainReplicas},
			{"fewer knobs", s.fewerKnobs},
		} {
			s.change = pass.change
			if err := pass.run(); err != nil {
				return err
			}
		}
		if s.kept == before {
			return nil
		}
	}
}

// try applies a change to the best plan so far, keeps the result if it still fails, and reports whether it did. It does
// not run a plan that is invalid, was tried before, or allows more failures (see Allow).
func (s *shrinker) try(change func(*Plan)) (bool, error) {
	p := s.best.Clone()
	change(p)
	b := p.Budget()
	p.Allow = Allow{Stall: b.MayStall, Loss: b.MayLose}
	worse := p.Allow.Stall && !s.best.Allow.Stall || p.Allow.Loss && !s.best.Allow.Loss
	text := p.String()
	if worse || s.tried[text] || p.Validate() != nil {
		return false, nil
	}
	if s.attempts >= s.limits.Attempts {
		return false, errAttempts
	}
	s.tried[text] = true
	s.attempts++
	failed, err := s.fails(s.ctx, p)
	if err == nil {
		err = s.ctx.Err() // an interrupted run proves nothing
	}
	if err != nil {
		return false, fmt.Errorf("shrink, attempt %d: %w", s.attempts, err)
	}
	if failed {
		s.best = p
		s.kept++
	}
	if s.limits.Tried != nil {
		s.limits.Tried(Attempt{Number: s.attempts, Change: s.change, Plan: p, Failed: failed})
	}
	return failed, nil
}

// fewerFaults removes runs of consecutive faults, from all of them down to single faults.
func (s *shrinker) fewerFaults() error {
	for from, to := range ddmin.Forwards(func() int { return len(s.best.Faults) }) {
		if _, err := s.try(func(p *Plan) { p.Faults = append(p.Faults[:from:from], p.Faults[to:]...) }); err != nil {
			return err
		}
	}
	return nil
}

// simplerFaults makes individual faults shorter, rarer or smaller.
func (s *shrinker) simplerFaults() error {
	for i := range s.best.Faults {
		for _, change := range faultChanges {
			for {
				failed, err := s.try(func(p *Plan) { change(&p.Faults[i]) })
				if err != nil {
					return err
				}
				if !failed {
					break
				}
			}
		}
	}
	return nil
}

// faultChanges each make a fault a little simpler, or leave it as it is.
var faultChanges = []func(*Fault){
	func(f *Fault) { f.Power = "" },
	func(f *Fault) { f.Mode = optionalMode(f) },
	func(f *Fault) { f.Until = "" },
	func(f *Fault) { f.Part = "" },
	func(f *Fault) { f.Jitter = 0 },
	func(f *Fault) { f.Lag = 0 },
	func(f *Fault) { f.Ends = "" },
	func(f *Fault) { f.After /= 2 },
	func(f *Fault) { f.For = (f.For / 2).Round(time.Millisecond) },
	func(f *Fault) { f.Delay = (f.Delay / 2).Round(time.Millisecond) },
	func(f *Fault) { f.At = f.At.Truncate(time.Second) },
	func(f *Fault) {
		if f.Nodes.Who == "" && len(f.Nodes.Nodes) > 1 {
			f.Nodes.Nodes = f.Nodes.Nodes[:len(f.Nodes.Nodes)-1]
		}
	},
}

// optionalMode returns the fault's mode if its kind requires one, and "" otherwise.
func optionalMode(f *Fault) Mode {
	if spec, _ := SpecOf(f.Kind); slices.Contains(spec.Needs, "mode") {
		return f.Mode
	}
	return ""
}

func (s *shrinker) smallerWorkload() error {
	return s.repeat(
		func(p *Plan) { p.Workload.Duplicates = 0 },
		func(p *Plan) { p.Workload.Streams = 0 },
		func(p *Plan) { p.Workload.Library = 0 },
		func(p *Plan) { p.Workload.Inspections = 0 },
		func(p *Plan) { p.Workload.Burst = 0 },
		func(p *Plan) { p.Workload.Answers = "" },
		dropFirstUpgrade, dropLastUpgrade,
		func(p *Plan) { p.Workload.Sessions = 0 },
		func(p *Plan) { p.Workload.Stale = 0 },
		func(p *Plan) { p.Workload.Queries = 0 },
		func(p *Plan) { p.Workload.Clients = max(p.Workload.Clients/2, 1) },
		func(p *Plan) {
			if p.Workload.Operations == 0 { // as many as the rate allows
				p.Workload.Operations = min(max(int(p.Workload.Rate*p.Time.Run.Seconds()), 1), 1<<20)
			}
			p.Workload.Operations = max(p.Workload.Operations/2, 1)
		})
}

// earlierFaults removes the idle time before each fault: all of it, or repeatedly half. Later faults move up too.
func (s *shrinker) earlierFaults() error {
	for i := range s.best.Faults {
		for _, share := range []time.Duration{1, 2} {
			for {
				failed, err := s.try(func(p *Plan) { p.advance(i, share) })
				if err != nil {
					return err
				}
				if !failed {
					break
				}
			}
		}
	}
	return nil
}

// advance moves the fault with the given index, and all later ones, earlier by 1/share of the fault-free time before
// it, in whole milliseconds. It shortens the run by as much.
func (p *Plan) advance(fault int, share time.Duration) {
	idle := p.Faults[fault].At
	for i := range p.Faults[:fault] {
		idle = min(idle, max(p.Faults[fault].At-p.Faults[i].End(), 0))
	}
	by := (idle / share).Truncate(time.Millisecond)
	for i := fault; i < len(p.Faults); i++ {
		p.Faults[i].At -= by
	}
	p.Time.Run -= min(by, p.Time.Run-time.Millisecond)
}

// shorterTime shortens Time.Run towards the end of the last fault. It leaves Time.Quiet alone: that period ends early
// anyway once the cluster recovers, and a shorter one could cause a different failure.
func (s *shrinker) shorterTime() error {
	end := func(p *Plan) (end time.Duration) {
		for i := range p.Faults {
			end = max(end, p.Faults[i].End())
		}
		return max(end, time.Millisecond)
	}
	return s.repeat(
		func(p *Plan) { p.Time.Run = end(p) },
		func(p *Plan) { p.Time.Run = max(end(p), p.Time.Run/2).Round(time.Millisecond) })
}

// leastReplicas is the smallest size to which a cluster is shrunk. A smaller cluster tolerates no fault, so it would
// fail for a different reason.
const leastReplicas = 3

// plainReplicas resets replicas' options to their defaults, turns TLS off, and removes the highest-numbered replicas if
// no fault names them.
func (s *shrinker) plainReplicas() error {
	changes := []func(*Plan){
		func(p *Plan) {
			if n := len(p.Replicas); n > leastReplicas {
				p.Replicas = p.Replicas[:max(n-2, leastReplicas)]
			}
		},
		func(p *Plan) { clear(p.Replicas) },
		func(p *Plan) { p.Cluster.TLS = false },
		func(p *Plan) { p.Cluster.CheckpointDelay = 0 },
	}
	for i := range s.best.Replicas {
		changes = append(changes, func(p *Plan) {
			if i < len(p.Replicas) {
				p.Replicas[i] = Options{}
			}
		})
	}
	return s.repeat(changes...)
}

// fewerKnobs removes each replica's knobs: all at once, or else one at a time.
func (s *shrinker) fewerKnobs() error {
	var changes []func(*Plan)
	for i, o := range s.best.Replicas {
		changes = append(changes, func(p *Plan) { p.Replicas[i].Knobs = "" })
		for knob := range strings.SplitSeq(o.Knobs, ",") {
			changes = append(changes, func(p *Plan) {
				all := strings.Split(p.Replicas[i].Knobs, ",")
				all = slices.DeleteFunc(all, func(k string) bool { return k == knob })
				p.Replicas[i].Knobs = strings.Join(all, ",")
			})
		}
	}
	return s.repeat(changes...)
}

// repeat applies each change repeatedly, as long as the plan still fails.
func (s *shrinker) repeat(changes ...func(*Plan)) error {
	for _, change := range changes {
		for {
			failed, err := s.try(change)
			if err != nil {
				return err
			}
			if !failed {
				break
			}
		}
	}
	return nil
}
