package real

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/internal/exactrun"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// OtherRunFolder is the report's subdirectory for the other run of a pair that differs; see ExactOptions.Twice.
const OtherRunFolder = "other-run"

// repeat runs a plan again, and compares that run with the first one, whose report is in o.Dir.
func (t *Tracer) repeat(ctx context.Context, p *plan.Plan, o ExactOptions, first ExactResult) (ExactResult, error) {
	dir, other := o.Dir, filepath.Join(o.Dir, OtherRunFolder)
	o.Dir, o.Progressed = other, nil
	second, err := t.runOnce(ctx, p, o)
	switch violated := second.Verdict.Judgement == verdict.Violation; {
	case err != nil && first.Verdict.Judgement == verdict.Violation: // the error must not hide the violation
		first.Twice, first.Differs = true, "the second run failed: "+err.Error()
		return first, nil
	case err != nil:
		return first, fmt.Errorf("the second run, in %s: %w", other, err)
	case second.Interrupted && !violated:
		return first, os.RemoveAll(other)
	}
	differs, err := exactrun.FirstDifference(filepath.Join(dir, report.HistoryFile),
		filepath.Join(other, report.HistoryFile))
	if a, b := first.Verdict.Sentence, second.Verdict.Sentence; differs == "" && a != b {
		differs = fmt.Sprintf("the events are the same, and the verdicts differ: %q and %q", a, b)
	}
	result := first
	if second.Verdict.Judgement.Severity() > first.Verdict.Judgement.Severity() {
		result, err = second, errors.Join(err, swapReports(dir, other))
	} else if differs == "" && err == nil {
		err = os.RemoveAll(other)
	}
	result.Twice, result.Differs, result.Inexact = true, differs, cmp.Or(first.Inexact, second.Inexact)
	return result, err
}

// swapReports exchanges the files of the report in dir with those in its subdirectory other.
func swapReports(dir, other string) error {
	names, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	second := other + ".second"
	if err := errors.Join(os.Rename(other, second), os.Mkdir(other, 0o755)); err != nil {
		return err
	}
	for _, e := range names {
		if e.Name() != OtherRunFolder {
			err = errors.Join(err, os.Rename(filepath.Join(dir, e.Name()), filepath.Join(other, e.Name())))
		}
	}
	names, listErr := os.ReadDir(second)
	for _, e := range names {
		err = errors.Join(err, os.Rename(filepath.Join(second, e.Name()), filepath.Join(dir, e.Name())))
	}
	return errors.Join(err, listErr, os.Remove(second))
}
