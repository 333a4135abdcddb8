package fuzz

import (
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// Options control a search.
type Options struct {
	Seed uint64
	// Steps and Duration end the search, whichever comes first. 0 means no limit. Steps does not count the steps of
	// bursts and of the native phase, which come on top.
	Steps    uint64
	Duration time.Duration
	// Jobs is the number of workers, at least 1.
	Jobs int
	// KeepGoing continues after a violation, to find others.
	KeepGoing bool
	// Corpus is the folder that keeps sequences between searches; "" for none.
	Corpus string
	// CorpusJudged is set if a search of the same target has just written Corpus. Its files are then only seeds.
	CorpusJudged bool
	// JudgedElsewhere has the paths of the files in Corpus that the search leaves to its caller.
	JudgedElsewhere []string
	// BriefTwins spends about a tenth of the time on twins of Go packages, and notes a dependence that they show.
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

// saves reports whether the search saves states.
func (o *Options) saves() bool { return o.guided() && !o.Without.Has(TechniqueStates) }

// Cranelift's code makes a search of a Go program about 1.4 times as fast as Winch's. Up to these limits, that gains
// less than the compiler takes.
const (
	shortSteps    = 45_000
	shortDuration = 20 * time.Second
)

// level returns the compiler's level for the search.
func (o *Options) level() canister.OptLevel {
	fewSteps := o.Steps > 0 && o.Steps <= shortSteps
	littleTime := o.Duration > 0 && o.Duration <= shortDuration
	if fewSteps || littleTime {
		return canister.OptBaseline
	}
	return canister.OptTiered
}
