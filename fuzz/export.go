package fuzz

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// A raft.FSM that was searched as a module is then checked natively too. This file turns the search's most useful
// sequences into Raft logs for that native run, and passes them to Listener.Logs.

const (
	// maxExportedEntries limits the entries of a generated log, not counting the workload's.
	maxExportedEntries = 200
	// maxWholeEntries limits the entries of a log whose end matters: a log that the user gave, or one that panics.
	maxWholeEntries = 2000
	// maxExportedLogs limits the logs from the corpus.
	maxExportedLogs = 256
	// longLogs is the number of logs from the corpus that are chosen for their length.
	longLogs = 4
)

// Log has entries that a search has given to one raft.FSM.
type Log struct {
	Name    string
	Start   time.Time
	Entries []runner.Entry
}

// exporter collects the logs of one raft.FSM for Listener.Logs.
type exporter struct {
	*search
	app  *runner.App
	logs []Log
	// prefixes has a hash of each prefix of each log.
	prefixes map[uint64]bool
	hash     maphash.Hash
}

// exportLogs calls Listener.Logs. The workers must still have their corpora.
func (s *search) exportLogs() {
	for _, a := range s.target.Apps {
		if a.FSM == nil || s.listener.Logs == nil {
			continue
		}

		x := &exporter{search: s, app: a, prefixes: map[uint64]bool{}}
		x.addGiven()
		x.addPanics()
		x.addCorpus()
		s.listener.Logs(a.Name, x.logs)
	}
}

// addGiven adds the recorded logs, the user's own sequences, and the workload.
func (x *exporter) addGiven() {
	w := x.workers[0]
	for _, f := range slices.Concat(x.testLogs(), x.files) {
		if f.saved != nil && !f.generated {
			x.add(f.path, w.Entries(x.app, f.saved.Steps, maxWholeEntries))
		}
	}
	x.add("the workload", w.Entries(x.app, messageSteps(x.target), maxWholeEntries))
}

// addPanics adds the sequences of the warnings about panics.
func (x *exporter) addPanics() {
	for _, w := range x.workers {
		for _, f := range w.warnings {
			if f.Problem == sequence.ProblemTrap {
				x.add(generatedLog, w.Entries(x.app, f.Trace.Steps(), maxWholeEntries))
			}
		}
	}
}

// generatedLog is the name of a log that the search has made.
const generatedLog = "a sequence of the search"

// addCorpus adds the sequences that have reached new edges of the user's code, a few long ones, and then the rest.
func (x *exporter) addCorpus() {
	type owned struct {
		*worker
		trace *sequence.Trace
	}
	var ownEdges, newEdges, others []owned
	for _, w := range x.workers {
		others = append(others, owned{w, w.latestFresh}, owned{w, w.Trace}) // without guidance there are no entries
		for _, e := range w.corpus {
			switch {
			case e.userNovelty == newEdge:
				ownEdges = append(ownEdges, owned{w, e.trace})
			case e.novelty == newEdge:
				newEdges = append(newEdges, owned{w, e.trace})
			default:
				others = append(others, owned{w, e.trace})
			}
		}
	}

	// A sequence must come before its prefixes, which add then skips.
	for _, list := range [][]owned{ownEdges, newEdges, others} {
		slices.SortStableFunc(list, func(a, b owned) int { return b.trace.Len() - a.trace.Len() })
	}

	addUpTo := func(n int, list []owned) {
		for end := len(x.logs) + n; len(list) > 0 && len(x.logs) < end; list = list[1:] {
			o := list[0]
			x.add(generatedLog, o.Entries(x.app, o.trace.Steps(), o.base.Trace.Size()+maxExportedEntries))
		}
	}
	end := len(x.logs) + maxExportedLogs
	addUpTo(maxExportedLogs-longLogs, ownEdges)
	addUpTo(longLogs, others)
	addUpTo(end-len(x.logs), slices.Concat(newEdges, others))
}

// add adds a log with the valid entries, unless it is empty or a prefix of an earlier log.
func (x *exporter) add(name string, entries []runner.Entry) {
	log := Log{Name: name, Start: x.target.StartTime()}
	last, isNew := log.Start, false
	x.hash.Reset()

	for i, e := range entries {
		// An entry that was undone would take the index of the next one.
		if e.IsGenerated && !e.IsCommand || e.IsUndone && i < len(entries)-1 {
			continue
		}

		// Each entry is at least a millisecond later than the entry before it.
		last = last.Add(max(e.At.Sub(last), time.Millisecond))
		e.At = last
		log.Entries = append(log.Entries, e)

		maphash.WriteComparable(&x.hash, [2]uint64{e.Index, uint64(len(e.Data))})
		x.hash.Write(e.Data)
		isNew = !x.prefixes[x.hash.Sum64()]
		x.prefixes[x.hash.Sum64()] = true
	}

	if isNew {
		x.logs = append(x.logs, log)
	}
}
