package fuzz

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// findings collects what the workers have found, once they have ended. It returns the distinct violations, ordered by
// the steps needed to find them, and the shortest example of each distinct warning. Each list has at most maxFindings
// elements. Without Options.KeepGoing it returns only the first violation. Violations in guessed getters, which end no
// search, follow in either case.
func (s *search) findings() (violations, warnings []*runner.Counterexample) {
	var all, proposed []finding
	for _, w := range s.workers {
		warnings = append(warnings, w.warnings...)
		if w.isNativeWorker() {
			proposed = append(proposed, w.found...)
		} else {
			all = append(all, w.found...)
		}
	}

	// The ordinary workers' violations come first, since the same seed finds them again. The native phase's may vary.
	slices.SortStableFunc(all, func(a, b finding) int { return cmp.Compare(a.executed, b.executed) })
	all = append(all, proposed...)
	for _, f := range all {
		if len(violations) == 0 || s.options.KeepGoing {
			violations = append(violations, f.Counterexample)
		}
	}
	for _, w := range s.workers {
		violations = append(violations, w.twins.getterViolations...)
	}

	slices.SortStableFunc(warnings, func(a, b *runner.Counterexample) int { return a.Trace.Size() - b.Trace.Size() })
	return distinct(violations), distinct(warnings)
}

// distinct returns the first failure with each key, up to maxFindings. It overwrites failures.
func distinct(failures []*runner.Counterexample) []*runner.Counterexample {
	seen := map[runner.Key]bool{}
	failures = slices.DeleteFunc(failures, func(f *runner.Counterexample) (again bool) {
		again, seen[f.Key] = seen[f.Key], true
		return again
	})
	return failures[:min(len(failures), maxFindings)]
}

// finish shrinks the violations and warnings, and adds them to result. It confirms each violation on a new state
// machine without coverage instrumentation.
func (s *search) finish(ctx context.Context, result *runner.Result) error {
	violations, warnings := s.findings()

	// The first worker's machine does the shrinking. Its counts are already in the result.
	r := s.workers[0].Runner
	s.workers[0].corpus = nil
	r.Stats = runner.NewStats(s.target)

	for _, f := range warnings {
		s.phase("shrinking the examples of warnings")
		warning, err := shrink.Warning(ctx, r, f)
		if err != nil {
			return err
		}
		result.Warnings = append(result.Warnings, warning)
	}

	// Without a violation or a field difference, there is nothing to confirm.
	if len(violations) == 0 {
		hasFieldDiffs := len(s.fieldDiffs) > 0 // shrinking a warning must not change the verdict
		if err := s.finishTwins(ctx, result); err != nil || !hasFieldDiffs {
			return err
		}
	}

	plain, err := s.target.NewEngine(false)
	if err != nil {
		return err
	}
	defer plain.Close()

	for _, f := range violations {
		var v *runner.Failure
		if f.Problem.NeedsTwins() {
			v, err = s.twinViolation(ctx, f, plain)
		} else {
			v, err = shrink.Violation(ctx, r, f,
				shrink.Confirmation{Engine: plain, Phase: s.phase, JSON: s.jsonSources(ctx, f)})
		}
		if err == nil && !v.Confirmed {
			v, err = s.confirmFile(ctx, f, v)
		}
		if err != nil {
			return err
		}

		s.unshrunk[v] = f
		v.Native = s.native.hasFound(f)
		v.FoundAfter = cmp.Or(s.violations[f.Key], s.getterViolations[f.Key]).FoundAfter
		result.Violations = append(result.Violations, v)
	}
	return s.finishFieldDiffs(ctx, result, plain)
}
