package fsmcheck

import (
	"cmp"
	"io"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Options control a search.
type Options struct {
	Seed uint64
	// Steps ends the search after so many judged entries, and Duration after that time. 0 means no limit.
	Steps    uint64
	Duration time.Duration
	// FinishRecorded lets the search outlast Duration, by up to ten minutes, until it has judged all given logs.
	FinishRecorded bool
	// Recording, unless it is nil, delivers once the logs that replace the stale ones. A pass waits for them.
	Recording <-chan []fsmlog.Log
	// Jobs is the number of machines that run at a time, from 1 on.
	Jobs      int
	KeepGoing bool
	// FailOnPanics makes a panic of Apply a violation, and NeedAllKinds makes the search undecided unless each kind of
	// command has succeeded.
	FailOnPanics, NeedAllKinds bool
	// NoCrashes leaves out kills and failing writes. FailOnDiskErrors makes a search undecided without the latter.
	NoCrashes, FailOnDiskErrors bool
	// Race replays the logs under the race detector. FailOnRaces, which needs it, makes a getter's race a violation.
	Race, FailOnRaces bool
	// RepeatsRace is set for the replay of a saved race, which is undecided if its calls may not have overlapped.
	RepeatsRace bool
	// Accepted has the findings that are not reported. It may be nil.
	Accepted *accept.Set
	// AfterModule is set if the machine has been judged as a module, and the logs are of that search. A difference in
	// fields that no snapshot holds is then a warning.
	AfterModule bool

	// Scratch is the absolute path of an empty directory for the machines' folders.
	Scratch string
	// Output receives what the machines print, from one goroutine at a time.
	Output io.Writer

	// These functions may be nil. One is called at a time. Progress is called after each check, Found for each
	// violation, and Keep for each mixed or generated log that has reached something new.
	Progress func(Stats)
	Found    func(*Violation)
	Keep     func(fsmlog.Log)

	// isReplay is set if only the given logs are judged.
	isReplay bool
}

// hasWalks reports whether the search looks for new code itself. Otherwise it judges what others have found.
func (o *Options) hasWalks() bool { return !o.isReplay && !o.AfterModule }

// forReplay returns o for judging only the given logs.
func (o Options) forReplay() Options {
	o.Steps, o.Duration = 0, 0
	o.isReplay = true
	return o
}

// forJobs returns a copy of o whose Output and functions are safe for concurrent use.
func (o Options) forJobs() *Options {
	o.Output = &lockedWriter{next: cmp.Or(o.Output, io.Discard)}

	var mu sync.Mutex
	o.Progress = locked(&mu, o.Progress)
	o.Found = locked(&mu, o.Found)
	o.Keep = locked(&mu, o.Keep)
	return &o
}

// locked returns a function that calls f, unless that is nil, while it holds a lock.
func locked[T any](mu *sync.Mutex, f func(T)) func(T) {
	return func(arg T) {
		if f != nil {
			mu.Lock()
			defer mu.Unlock()
			f(arg)
		}
	}
}

type lockedWriter struct {
	mu   sync.Mutex
	next io.Writer
}

func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next.Write(p)
}
