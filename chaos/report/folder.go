package report

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// The file names in a report directory.
const (
	PlanFile    = "plan"
	HistoryFile = "history.jsonl"
	FaultsFile  = "faults.jsonl"
	RootsFile   = "roots.csv"
	VerdictFile = "verdict.json"
	PageFile    = "report.html"
	OutputFile  = "output.txt" // output of a simulation that crashed
	LogsFolder  = "logs"
)

// maxVerdictBytes and maxPlanBytes limit the sizes of the verdict and plan files that Load reads.
const (
	maxVerdictBytes = 64 << 20
	maxPlanBytes    = 4 << 20
)

// Run is the report directory of a run in progress.
type Run struct {
	dir      string
	plan     string
	recorder *history.Recorder
	outline  *outline
	files    []*os.File
}

// Create creates the directory, which must not already hold a run, writes the plan and starts the history. The caller
// must call Finish or Close.
func Create(dir, plan string, c history.RecorderConfig) (*Run, error) {
	if err := os.MkdirAll(filepath.Join(dir, LogsFolder), 0o755); err != nil {
		return nil, fmt.Errorf("make the report's folder: %w", err)
	}
	if name := Occupied(dir); name != "" {
		return nil, fmt.Errorf("%s holds the report of a run already (%s)", dir, name)
	}
	r, observe := &Run{dir: dir, plan: plan, outline: newOutline(c.Header)}, c.Observe
	c.Observe = func(e *history.Event) {
		if r.outline.observe(e); observe != nil {
			observe(e)
		}
	}
	if err := writePlan(dir, plan); err != nil {
		return nil, err
	}
	for _, o := range []struct {
		name string
		to   *io.Writer
	}{{HistoryFile, &c.Out}, {FaultsFile, &c.Faults}} {
		f, err := os.OpenFile(filepath.Join(dir, o.name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
		if err != nil {
			return nil, errors.Join(err, r.Close())
		}
		r.files = append(r.files, f)
		*o.to = f
	}
	var err error
	if r.recorder, err = history.NewRecorder(c); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// Occupied returns the name of a file in dir that a report would overwrite, or "".
func Occupied(dir string) string {
	for _, name := range []string{HistoryFile, PageFile, VerdictFile, PlanFile, FaultsFile, RootsFile, OutputFile,
		story.File} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return name
		}
	}
	return ""
}

// Recorder returns the recorder for the run's events.
func (r *Run) Recorder() *history.Recorder { return r.recorder }

// LogPath returns the path of a replica's log file.
func (r *Run) LogPath(node int) string { return filepath.Join(r.dir, logName(node)) }

// Close closes the history without writing the other files.
func (r *Run) Close() error {
	var errs []error
	if r.recorder != nil {
		errs = append(errs, r.recorder.Flush())
	}
	for _, f := range r.files {
		errs = append(errs, f.Close())
	}
	r.files = nil
	return errors.Join(errs...)
}

// KeepOutput writes the plan and the output of a simulation process to dir. It is for simulations that crashed, and so
// left no other results.
func KeepOutput(dir, plan, output string) error {
	return errors.Join(writePlan(dir, plan),
		write(dir, OutputFile, func(w io.Writer) error { _, err := io.WriteString(w, output); return err }))
}

// Finish ends the history and writes the rest of the folder.
func (r *Run) Finish(v check.Verdict) error {
	if err := r.Close(); err != nil {
		return err
	}
	return writeDerived(r.dir, r.plan, r.outline, v)
}

// Complete writes the remaining files into a directory that holds the history of a finished run.
func Complete(dir, plan string, v check.Verdict) error {
	if err := writePlan(dir, plan); err != nil {
		return err
	}
	var o *outline
	err := scanHistory(dir, func(s *history.Scanner) error {
		o = readOutline(s, func(*history.Event) {})
		return nil
	})
	if err != nil {
		return err
	}
	return writeDerived(dir, plan, o, v)
}

// write replaces a file of the run's directory atomically.
func write(dir, name string, content func(io.Writer) error) error {
	err := fsutil.Replace(filepath.Join(dir, name), 0o644, func(f *os.File) error { return content(f) })
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

// Loaded holds the contents of a report directory.
type Loaded struct {
	Plan string
	Log  *history.Log
	// Verdict is the verdict stored in the directory, or nil if the run ended before writing one.
	Verdict *check.Verdict
}

// Load reads a run's directory, with the whole history. It fails if the plan does not match the digest in the history.
func Load(dir string) (*Loaded, error) {
	return load(dir, func(l *Loaded, s *history.Scanner) {
		for s.Next() {
			l.Log.Events = append(l.Log.Events, *s.Event())
		}
		l.Log.Cut = s.Cut()
	})
}

// load is like Load, but leaves the history's events to readEvents.
func load(dir string, readEvents func(*Loaded, *history.Scanner)) (*Loaded, error) {
	plan, err := readSmall(filepath.Join(dir, PlanFile), maxPlanBytes)
	if err != nil {
		return nil, err
	}
	l := &Loaded{Plan: string(plan)}
	err = scanHistory(dir, func(s *history.Scanner) (err error) {
		l.Log = &history.Log{Header: s.Header()}
		if got, want := history.DigestOf(plan), l.Log.Header.Plan; got != want {
			return fmt.Errorf("%s has the digest %s, the run of %s had a plan with %s: they belong to different runs",
				filepath.Join(dir, PlanFile), got, HistoryFile, want)
		}
		if l.Verdict, err = ReadVerdict(dir); err == nil {
			readEvents(l, s)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return l, nil
}

// ReadVerdict returns the verdict stored in dir, or nil if there is none.
func ReadVerdict(dir string) (*check.Verdict, error) {
	text, err := readSmall(filepath.Join(dir, VerdictFile), maxVerdictBytes)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	v := new(check.Verdict)
	if err := json.NewDecoder(bytes.NewReader(text)).Decode(v); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, VerdictFile), err)
	}
	if !v.Judgement.IsGeneric() { // missing, or the word of another command
		return nil, fmt.Errorf("%s: unknown judgement %q", filepath.Join(dir, VerdictFile), v.Judgement)
	}
	return v, nil
}

func readSmall(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(text)) > limit {
		err = fmt.Errorf("%s has more than %d bytes", path, limit)
	}
	return text, err
}

// Rejudge checks a run's directory with the current checkers and rewrites its verdict and pages. It copies from the old
// verdict what the history cannot reproduce: findings from other sources, and search results that needed the replicas'
// states.
func Rejudge(ctx context.Context, dir string, c check.Config) (check.Verdict, error) {
	var suite *check.Suite
	var o *outline
	l, err := load(dir, func(l *Loaded, s *history.Scanner) {
		c.Header, c.Before = l.Log.Header, l.Verdict
		if p, err := plan.Parse(strings.NewReader(l.Plan), PlanFile); err == nil { // Create accepts any text
			c.Faults = len(p.Faults)
		}
		suite = check.New(c)
		o = readOutline(s, func(e *history.Event) { suite.Observe(e) })
	})
	if err != nil {
		return check.Failed(err), err
	}
	v := suite.Finish(ctx)
	if l.Verdict != nil {
		keepWhere(&v, l.Verdict)
	}
	return v, writeDerived(dir, l.Plan, o, v)
}

// keepWhere copies the results of the search for a violation's cause (Where, Searched and Certain) from an earlier
// verdict to the matching violations of v. The history alone cannot reproduce them.
func keepWhere(v, before *check.Verdict) {
	if v.Leading == before.Leading {
		v.Certain = before.Certain
	}
	for _, old := range before.Findings {
		for _, f := range v.Findings {
			if f.Checker == old.Checker && f.Violation != nil && old.Violation != nil && f.Violation.At == old.Violation.At &&
				f.Violation.Round == old.Violation.Round && f.Violation.Index == old.Violation.Index {
				f.Violation.Where, f.Violation.Searched = old.Violation.Where, old.Violation.Searched
			}
		}
	}
}
