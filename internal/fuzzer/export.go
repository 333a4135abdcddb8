package fuzzer

import (
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

const (
	// maxExportedEntries limits a generated log, after the entries of the workload. maxPanicEntries limits one that
	// needs its end.
	maxExportedEntries = 200
	maxPanicEntries    = 2000
	// maxExportedLogs limits the logs from the corpus, and longLogs counts those that are chosen for their length.
	maxExportedLogs = 256
	longLogs        = 4
)

// exporter collects the logs of one raft.FSM for Listener.Logs.
type exporter struct {
	*search
	app  *runner.App
	logs []fsmcheck.Log
	// given has the data of the entries that a test or the user has given.
	given map[string]bool
	// prefixes has a hash of each beginning of each log.
	prefixes map[uint64]bool
	hash     maphash.Hash
}

// exportLogs calls Listener.Logs. The workers must still have their corpora.
func (s *search) exportLogs() {
	for _, a := range s.target.Apps {
		if a.FSM == nil || s.listener.Logs == nil {
			continue
		}

		x := &exporter{search: s, app: a, given: map[string]bool{}, prefixes: map[uint64]bool{}}
		x.addGiven()
		x.addPanics()
		x.addCorpus()
		s.listener.Logs(a.Name, x.logs)
	}
}

// addGiven adds the recorded logs and the workload, and fills x.given.
func (x *exporter) addGiven() {
	w := x.workers[0]
	give := func(steps []sequence.Step) []runner.Entry {
		entries := w.Entries(x.app, steps, math.MaxInt)
		for _, e := range entries {
			x.given[string(e.Data)] = true
		}
		return entries
	}

	for _, c := range x.target.Config.Calls {
		give([]sequence.Step{{Action: sequence.Call, Canister: c.Canister, Method: c.Method, Arg: c.Arg}})
	}
	for _, f := range slices.Concat(x.testLogs(), x.files) {
		if f.recorded {
			x.add(f.path, give(f.saved.Steps))
		}
	}
	x.add("the workload", give(messageSteps(x.target)))
}

// addPanics adds the sequences of the warnings about panics.
func (x *exporter) addPanics() {
	for _, w := range x.workers {
		for _, f := range w.warnings {
			if f.Problem == sequence.ProblemTrap {
				x.add(generatedLog, w.Entries(x.app, f.Trace.Steps(), maxPanicEntries))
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
		others = append(others, owned{w, w.latest}, owned{w, w.Trace}) // without guidance there are no entries
		for _, e := range w.corpus {
			switch {
			case e.own == newEdge:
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

// add adds a log with the valid entries, unless it is empty or the beginning of another.
func (x *exporter) add(name string, entries []runner.Entry) {
	log := fsmcheck.Log{Name: name, Clock: x.target.StartTime()}
	last, isNew := log.Clock, false
	x.hash.Reset()

	for i, e := range entries {
		// An entry that was undone would take the index of the next one.
		isGiven := x.given[string(e.Data)]
		if !isGiven && !e.IsCommand || e.IsUndone && i < len(entries)-1 {
			continue
		}

		last = last.Add(max(e.At.Sub(last), time.Millisecond))
		log.Entries = append(log.Entries, fsmcheck.Entry{Index: e.Index, Term: metadata.Term, Data: e.Data,
			AppendedAt: last, IsGenerated: !isGiven})

		maphash.WriteComparable(&x.hash, [2]uint64{e.Index, uint64(len(e.Data))})
		x.hash.Write(e.Data)
		isNew = !x.prefixes[x.hash.Sum64()]
		x.prefixes[x.hash.Sum64()] = true
	}

	if isNew {
		x.logs = append(x.logs, log)
	}
}
