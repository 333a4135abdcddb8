package fuzzer

import (
	"cmp"
	"context"
	"slices"
)

// findings returns the distinct violations of all workers, ordered by the steps needed to find them, and the shortest
// example of each distinct warning. Each list has at most maxWarnings entries. Without Options.KeepGoing it returns
// only the first violation.
func (s *search) findings() (violations, warnings []*failure) {
	var all []finding
	for _, w := range s.workers {
		all, warnings = append(all, w.found...), append(warnings, w.warnings...)
	}
	slices.SortStableFunc(all, func(a, b finding) int { return cmp.Compare(a.executed, b.executed) })
	for _, f := range all {
		if len(violations) == 0 || s.options.KeepGoing {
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

	// The first worker's machine does the shrinking. Its counts are already in the result.
	r := s.workers[0].runner
	s.workers[0].corpus = nil
	r.stats = newStats(s.target)

	for _, f := range warnings {
		s.phase("shrinking the examples of warnings")
		warning, err := shrinkWarning(ctx, r, f)
		if err != nil {
			return err
		}
		result.Warnings = append(result.Warnings, warning)
	}
	if len(violations) == 0 {
		return nil
	}

	plain, err := s.target.NewEngine(false)
	if err != nil {
		return err
	}
	defer plain.Close()
	for _, f := range violations {
		v, err := shrinkViolation(ctx, r, f, Confirmation{Engine: plain, Phase: s.phase})
		if err != nil {
			return err
		}
		v.FoundAfter = s.seen[f.key].FoundAfter
		result.Violations = append(result.Violations, v)
	}
	return nil
}
