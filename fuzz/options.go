package fuzz

import (
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// Options control a search, which is one run of the fuzzer.
type Options struct {
	Seed uint64
	// Steps ends the search after that many steps; 0 means no limit. The steps of bursts and of the native phase come
	// on top.
	Steps uint64
	// Duration ends the search after that time, unless Steps has ended it before; 0 means no limit.
	Duration time.Duration
	// Jobs is the number of workers, at least 1.
	Jobs int
	// KeepGoing continues after a violation, to find others.
	KeepGoing bool
	// Corpus is the folder that keeps sequences between searches; "" for none.
	Corpus string
	// CorpusJudged is set if a search of the same target has just written Corpus. The files then serve only as seeds,
	// and are not replayed as regression tests.
	CorpusJudged bool
	// JudgedElsewhere has the paths of the files in Corpus that the search leaves to its caller.
	JudgedElsewhere []string
	// BriefTwins spends about a tenth of the time on comparing two instances (twins) of each Go package. A dependence
	// on map order, random numbers or the clock becomes a note in the result.
	BriefTwins bool
	// Packages has the directories of the Go packages whose unit tests the search may run, by their canisters' names.
	Packages map[string]string
	// Recorded, if not nil, has tests of Packages that the search need not record again.
	Recorded *RecordedTests
	// Without lists the techniques that are switched off, to measure their benefit.
	Without sequence.Set[Technique]
}

// Technique names an optimization of the search over purely random generation. Options.Without can switch it off.
type Technique string

// The techniques that Options.Without can switch off.
const (
	TechniqueGuidance Technique = "guidance" // coverage instrumentation, the corpus, and solving comparisons
	TechniqueStates   Technique = "states"   // resuming from saved states, instead of replaying from the initial state
	TechniqueBursts   Technique = "bursts"   // many calls of a Go program in one transaction; it needs the other two
)

// guided reports whether the search measures coverage.
func (o *Options) guided() bool { return !o.Without.Has(TechniqueGuidance) }

// savesStates reports whether the search saves states, to resume from them without a replay.
func (o *Options) savesStates() bool { return o.guided() && !o.Without.Has(TechniqueStates) }

// The optimizing compiler (Cranelift) makes a search of a Go program about 1.4 times as fast as the baseline compiler
// (Winch). In a search within these limits, that saves less time than the slower compilation costs.
const (
	shortSteps    = 45_000
	shortDuration = 20 * time.Second
)

// level returns the optimization level at which the search compiles its modules.
func (o *Options) level() canister.OptLevel {
	fewSteps := o.Steps > 0 && o.Steps <= shortSteps
	littleTime := o.Duration > 0 && o.Duration <= shortDuration
	if fewSteps || littleTime {
		return canister.OptBaseline
	}
	return canister.OptTiered
}
