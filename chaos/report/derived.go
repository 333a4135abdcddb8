package report

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/story"
)

// scanHistory opens the history in dir and passes it to read. It returns the error of read or of the Scanner.
func scanHistory(dir string, read func(*history.Scanner) error) error {
	path := filepath.Join(dir, HistoryFile)
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	s := history.NewScanner(f, path, 0)
	if s.Err() != nil {
		return s.Err()
	}
	if err := read(s); err != nil {
		return err
	}
	return s.Err()
}

// readOutline makes the first pass over a history. It also passes each event to observe.
func readOutline(s *history.Scanner, observe func(*history.Event)) *outline {
	o := newOutline(s.Header())
	for s.Next() {
		o.observe(s.Event())
		observe(s.Event())
	}
	o.cut = s.Cut()
	return o
}

// writeDerived writes the verdict and the files that are derived from the history in dir, which o outlines.
func writeDerived(dir, plan string, o *outline, v check.Verdict) error {
	verdictErr := write(dir, VerdictFile, func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(v)
	})
	verdictErr = errors.Join(verdictErr, syncWordings(dir, &v))
	names := []string{PageFile, RootsFile}
	if o.header.Layer == "sim" { // simulated replicas have no log of their own
		if err := os.MkdirAll(filepath.Join(dir, LogsFolder), 0o755); err != nil {
			return errors.Join(verdictErr, err)
		}
		for n := range o.header.Replicas {
			names = append(names, logName(n+1))
		}
	}
	p := Page{Plan: plan, Log: &history.Log{Header: o.header, Cut: o.cut}, Verdict: v}
	_, err := os.Stat(filepath.Join(dir, OutputFile))
	p.Died = err == nil
	if written, err := os.Stat(filepath.Join(dir, PlanFile)); err == nil { // the plan is written once, by the run
		p.Made = written.ModTime()
	}
	return errors.Join(verdictErr, writeTogether(dir, names, nil, func(files []*bufio.Writer) error {
		return scanHistory(dir, func(s *history.Scanner) error {
			x, err := derive(s, o, v, files[1:])
			if err != nil {
				return err
			}
			x.interfaces = readInterfaces(dir)
			x.story = readStory(dir)
			return renderPage(files[0], p, x)
		})
	}))
}

// maxStoryBytes limits the size of a story's file that is read.
const maxStoryBytes = 16 << 20

// readStory returns the story in a report directory. It returns nil if there is no valid one: a page can do without.
func readStory(dir string) (s *story.Story) {
	text, err := readSmall(filepath.Join(dir, story.File), maxStoryBytes)
	if err != nil || json.Unmarshal(text, &s) != nil {
		return nil
	}
	return s
}

// derive makes the second pass over a history, and returns what the page needs of it. files are the table of roots and
// any logs of the replicas. Their write errors are left for Flush to return.
func derive(s *history.Scanner, o *outline, v check.Verdict, files []*bufio.Writer) (extracts, error) {
	roots, logs := files[0], files[1:]
	replicas := o.header.Replicas
	_ = history.WriteRoots(roots, replicas, nil)
	timeline, calls := newPainter(o), &recentCalls{until: until(v)}
	lists := newCallLists(o.header, v)
	var table bytes.Buffer
	blocks := newRoundBlocks(o, func(block *history.Log) {
		timeline.agreement(block)
		table.Reset()
		_ = history.WriteRoots(&table, replicas, block.RootTable())
		_, rows, _ := bytes.Cut(table.Bytes(), []byte("\n")) // without the heading
		_, _ = roots.Write(rows)
	})
	for range o.events { // a run that is still going may have appended more
		if !s.Next() {
			return extracts{}, errors.Join(s.Err(), fmt.Errorf("%s was changed while it was read", HistoryFile))
		}
		e := s.Event()
		timeline.event(e)
		calls.observe(e)
		lists.observe(e)
		blocks.observe(e)
		if e.Node != 0 && len(logs) > 0 && e.Kind != history.Invoked && e.Kind != history.Returned {
			fmt.Fprintln(logs[e.Node-1], e)
		}
	}
	return extracts{timeline: timeline.finish(v), recent: calls, lists: lists}, nil
}

// writeTogether is like write for several files that are filled at the same time. open holds the files that are open
// already.
func writeTogether(dir string, names []string, open []*bufio.Writer, content func([]*bufio.Writer) error) error {
	if len(open) == len(names) {
		return content(open)
	}
	var inner error
	err := write(dir, names[len(open)], func(w io.Writer) error {
		b := bufio.NewWriter(w)
		if inner = writeTogether(dir, names, append(open, b), content); inner != nil {
			return inner
		}
		return b.Flush()
	})
	if inner != nil { // it names its own file
		return inner
	}
	return err
}

// logName returns the path of a replica's log within a report directory.
func logName(node int) string { return filepath.Join(LogsFolder, fmt.Sprintf("n%d.log", node)) }
