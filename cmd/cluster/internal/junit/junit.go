package junit

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// statuses are the results that a report tells apart. JUnit has no word for undecided, so that is an error with a type
// of its own.
var statuses = []verdict.Verdict{verdict.Passed, verdict.Violation, verdict.Undecided, verdict.HarnessError,
	verdict.Skipped}

// statusOf returns the one of statuses that stands for v.
func statusOf(v verdict.Verdict) verdict.Verdict {
	if v == verdict.Skipped {
		return v
	}
	return statuses[v.ExitCode()]
}

// Case is one run, search or drill.
type Case struct {
	Name   string
	Status verdict.Verdict
	Took   time.Duration
	// Message is the reason for the status, Details is the evidence, and Again is the command that repeats the case. A
	// case that passed shows none of them.
	Message, Details, Again string
}

// MaxListed is the number of cases of one Status that a file lists. One more case stands for the rest.
const MaxListed = 1000

// saveEvery is the least time between two writes while the command runs. The first failure is written at once.
const saveEvery = 5 * time.Second

// File is the report of a running command. The methods of a nil File do nothing.
type File struct {
	path, suite  string
	again        string
	began, saved time.Time
	cases        []Case
	counts       map[verdict.Verdict]int
}

// Create writes the report of a command that has not finished, and any missing directories. It replaces an earlier
// report. suite names the command, and again is its command line.
func Create(path, suite, again string) (*File, error) {
	// Writing replaces the directory entry, which must not happen to a link or a device.
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		if info, err := os.Stat(path); err != nil {
			return nil, err
		} else if !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is not a regular file", path)
		} else if info.Size() > 0 && !IsReport(path) {
			return nil, fmt.Errorf("%s exists and is not a JUnit report: remove it, or name another file", path)
		}
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return nil, err
	}
	f := &File{path: path, suite: suite, again: again, began: time.Now(), counts: map[verdict.Verdict]int{}}
	if err := f.saveUnfinished(); err != nil {
		return nil, err
	}
	return f, nil
}

// IsReport reports whether path is a regular file that begins like a JUnit report.
func IsReport(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 4096))
	return bytes.Contains(head, []byte("<testsuite"))
}

// Add adds a case.
func (f *File) Add(c Case) {
	if f == nil {
		return
	}
	c.Status = statusOf(c.Status)
	f.counts[c.Status]++
	if c.Status == verdict.Passed {
		c = Case{Name: c.Name, Status: c.Status, Took: c.Took}
	}
	if f.counts[c.Status] <= MaxListed {
		f.cases = append(f.cases, c)
	}
	isFirstFailure := c.Status.ExitCode() != 0 && f.counts[c.Status] == 1
	if isFirstFailure || time.Since(f.saved) > saveEvery {
		_ = f.saveUnfinished() // the earlier file is no pass either, and Close reports a lasting error
	}
}

// SetAgain replaces the command line that Create was given.
func (f *File) SetAgain(again string) {
	if f != nil {
		f.again = again
	}
}

// Close writes the final report. status is the command's verdict, and message is its error, or "". The command gets
// a case of its own unless the other cases show that result.
func (f *File) Close(status verdict.Verdict, message string) error {
	if f == nil {
		return nil
	}
	status = statusOf(status)
	if message == "" && (f.counts[status] > 0 || (status == verdict.Passed && f.counts[verdict.Skipped] > 0)) {
		return f.save()
	}
	if message == "" {
		message = fmt.Sprintf("exit code %d: see the command's output", status.ExitCode())
	}
	return f.save(Case{Name: f.suite, Status: status, Took: time.Since(f.began), Message: message, Again: f.again})
}

func (f *File) saveUnfinished() error {
	return f.save(Case{Name: f.suite, Status: verdict.Undecided, Again: f.again,
		Message: "the command did not finish: it was killed, or is still running"})
}

// save writes the cases, followed by last.
func (f *File) save(last ...Case) error {
	var rest []Case
	for _, status := range statuses {
		if n := f.counts[status]; n > MaxListed {
			rest = append(rest, Case{Name: fmt.Sprintf("more cases: %s", status), Status: status,
				Message: fmt.Sprintf("%d more cases are not listed", n-MaxListed), Again: f.again})
		}
	}
	f.saved = time.Now()
	text, err := xml.MarshalIndent(f.document(slices.Concat(f.cases, rest, last)), "", "  ")
	if err != nil {
		return err
	}
	return fsutil.WriteFile(f.path, slices.Concat([]byte(xml.Header), text, []byte("\n")), 0o666)
}
