package fsmlog

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
)

// Inputs has the recorded and saved logs of a search. They change only while no job is running.
type Inputs struct {
	// Given logs meet the checks. Stale logs are only examples for the generator, and beginnings of walks.
	Given, Stale []Log
	// recorded has the data of the commands that are not generated.
	recorded map[string]bool
}

// AddGiven appends a log to Given.
func (in *Inputs) AddGiven(log Log) {
	in.Given = append(in.Given, log)
	if in.recorded == nil {
		in.recorded = map[string]bool{}
	}
	for _, e := range log.Entries {
		if !e.IsGenerated && !e.IsConfiguration {
			in.recorded[string(e.Data)] = true
		}
	}
}

// Examples returns the logs from which a generator learns.
func (in *Inputs) Examples() []Log { return slices.Concat(in.Given, in.Stale) }

// IsGenerated reports whether e is a command that the server may never send: no test and no user has given its data.
func (in *Inputs) IsGenerated(e entry) bool {
	return !e.IsConfiguration() && !in.recorded[string(e.Data)]
}

// IsGeneratedAt reports whether the entry at a position of a script is generated.
func (in *Inputs) IsGeneratedAt(s check.Script, at int) bool { return in.IsGenerated(s.Entries[at]) }

// HasGenerated reports whether any entry of a script is generated.
func (in *Inputs) HasGenerated(s check.Script) bool {
	return slices.ContainsFunc(s.Entries, in.IsGenerated)
}

// ByNovelty orders logs so that a search that ends early has met as many kinds of command as it can. The kinds are
// not known yet, so the shapes of entries stand for them.
func ByNovelty(logs []Log) (ordered []Log) {
	// A load test may take all the time.
	logs = slices.Clone(logs)
	slices.SortStableFunc(logs, func(a, b Log) int { return len(a.Entries) - len(b.Entries) })

	var later []Log
	seen := map[string]bool{}
	for _, log := range logs {
		known := len(seen)
		for _, e := range log.Entries {
			seen[ShapeOf(e.Data)] = true
		}
		if len(seen) > known {
			ordered = append(ordered, log)
		} else {
			later = append(later, log)
		}
	}
	return append(ordered, later...)
}
