package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/internal/exactrun"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// runTwice runs a job twice. Outcome.Differs describes the first difference. Outcome.Twice is false if the runs could
// not be compared.
func (p *Pool) runTwice(ctx context.Context, j Job) (o Outcome, err error) {
	dir, err := os.MkdirTemp(p.Dir, folderPrefix+"twice-")
	if err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	first, second := j, j
	second.History, second.Faults = filepath.Join(dir, "second"), ""
	if first.Faults != "" {
		second.Faults = filepath.Join(dir, "faults")
	}
	if first.History == "" {
		first.History = filepath.Join(dir, "first")
	}
	o = p.runOnce(ctx, first)
	again := p.runOnce(ctx, second)
	if errors.Is(again.Err, ErrInterrupted) && o.Result.Verdict.Judgement != verdict.Violation {
		return again, nil
	}
	j.Twice = !o.timedOut && !again.timedOut && !errors.Is(again.Err, ErrInterrupted)
	o, err = compareRuns(o, again)
	o.Job = j
	return o, err
}

// compareRuns compares two runs of a job, and returns the one with the worse verdict, or the first run if the verdicts
// are equally bad. If it returns the second run, it copies that run's history and fault files over the first run's.
func compareRuns(first, second Outcome) (o Outcome, err error) {
	if errors.Is(second.Err, ErrInterrupted) {
		return first, nil
	}
	o = first
	if !first.timedOut && !second.timedOut { // progress before a timeout depends on the machine
		if o.Differs, err = exactrun.FirstDifference(first.History, second.History); o.Differs == "" && err == nil {
			o.Differs = describeResultDifference(&first, &second)
		}
	}
	o.Inexact = cmp.Or(first.Inexact, second.Inexact)
	if second.Result.Verdict.Judgement.Severity() <= first.Result.Verdict.Judgement.Severity() {
		return o, err
	}
	second.Differs, second.Inexact = o.Differs, o.Inexact
	return second, errors.Join(err, overwriteFile(first.History, second.History), overwriteFile(first.Faults, second.Faults))
}

// overwriteFile replaces the contents of the first file with those of the second. It does nothing if the first path is
// "".
func overwriteFile(to, from string) error {
	if to == "" {
		return nil
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = in.WriteTo(out)
	return errors.Join(err, out.Close())
}

// describeResultDifference describes how the outcomes of two runs with the same history differ, or returns "".
func describeResultDifference(a, b *Outcome) string {
	x, y := a.deterministicText(), b.deterministicText()
	if x == y {
		return ""
	}
	at := 0
	for at < min(len(x), len(y)) && x[at] == y[at] {
		at++
	}
	const before, after = 60, 120
	part := func(s string) string { return s[max(0, at-before):min(len(s), at+after)] }
	return fmt.Sprintf("the events are the same, and the results differ: …%s… and …%s…", part(x), part(y))
}

// deterministicText returns the parts of an outcome that must be reproducible: everything except durations.
func (o *Outcome) deterministicText() string {
	r := o.Result
	r.Real, r.CPU = 0, 0
	text, err := json.Marshal(r)
	if err != nil {
		return err.Error()
	}
	var fields any
	if err := json.Unmarshal(text, &fields); err != nil {
		return err.Error()
	}
	deleteField(fields, "searched_ns")
	text, _ = json.Marshal(fields) // cannot fail: it was just decoded
	return fmt.Sprintf("%s %v", text, o.Err)
}

func deleteField(value any, name string) {
	switch v := value.(type) {
	case map[string]any:
		delete(v, name)
		for _, inside := range v {
			deleteField(inside, name)
		}
	case []any:
		for _, inside := range v {
			deleteField(inside, name)
		}
	}
}
