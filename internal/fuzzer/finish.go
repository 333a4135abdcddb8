package fuzzer

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
)

// findings returns the distinct violations of all workers, ordered by the steps needed to find them, and the shortest
// example of each distinct warning. Each list has at most maxWarnings entries. Without Config.KeepGoing it returns
// only the first violation.
func (s *search) findings() (violations, warnings []*failure) {
	var all []finding
	for _, w := range s.workers {
		all, warnings = append(all, w.found...), append(warnings, w.warnings...)
	}
	slices.SortStableFunc(all, func(a, b finding) int { return cmp.Compare(a.executed, b.executed) })
	for _, f := range all {
		if len(violations) == 0 || s.target.cfg.KeepGoing {
			violations = append(violations, f.failure)
		}
	}
	slices.SortStableFunc(warnings, func(a, b *failure) int { return a.trace.size() - b.trace.size() })
	return distinct(violations), distinct(warnings)
}

func distinct(failures []*failure) []*failure {
	seen := map[key]bool{}
	failures = slices.DeleteFunc(failures, func(f *failure) (again bool) {
		again, seen[f.key] = seen[f.key], true
		return again
	})
	return failures[:min(len(failures), maxWarnings)]
}

// finish shrinks the violations and warnings, and adds them to result. It confirms each violation on a new state
// machine without coverage instrumentation.
func (s *search) finish(ctx context.Context, result *Result) error {
	violations, warnings := s.findings()
	r, stop := s.workers[0].runner, func() bool { return ctx.Err() != nil }
	s.workers[0].corpus, r.stats = nil, newStats(s.target)
	for _, f := range warnings {
		s.phase("shrinking the examples of warnings")
		if f.trace.size() > 1 && f.fuel < heavyFuel {
			var err error
			// Allow extra work for about four replays of the sequence, in case it is long.
			work := warningWork + min(4*stepWork*uint64(f.trace.size()), violationWork/8)
			if f.problem == ProblemCalls {
				// Endless calls need the larger budget: each replay makes maxDrain deliveries.
				work = violationWork
			}
			if f, _, err = shrink(r, f, work, stop); err != nil {
				return err
			}
		}
		result.Warnings = append(result.Warnings, s.target.describe(f))
	}
	if len(violations) == 0 {
		return nil
	}
	plain, err := canister.NewEngine(canister.EngineConfig{CacheDir: s.target.cfg.Cache})
	if err != nil {
		return err
	}
	defer plain.Close()
	for _, f := range violations {
		v, err := s.shrinkAndConfirm(ctx, plain, f)
		if err != nil {
			return err
		}
		v.ShrunkFrom, v.FoundAfter = f.trace.size(), s.seen[f.key].FoundAfter
		result.Violations = append(result.Violations, v)
	}
	return nil
}
