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
	// Steps ends the search after so many judged entries. 0 means no limit.
	Steps uint64
	// Duration ends the search after so much time. Without Steps, a search that has tried too few faults goes on.
	// 0 means no limit.
	Duration time.Duration
	// FinishRecorded lets the search outlast Duration, by up to ten minutes, until it has judged all given logs.
	FinishRecorded bool
	// Recording delivers, once, the logs of the unit tests that are still being recorded. They replace the stale logs
	// of an earlier recording. A pass waits for them. It may be nil.
	Recording <-chan []fsmlog.Log
	// Jobs is the number of workers, each of which runs one machine at a time. It is at least 1.
	Jobs int
	// KeepGoing lets the search go on after a violation.
	KeepGoing bool
	// FailOnPanics makes a panic of Apply a violation.
	FailOnPanics bool
	// NeedAllKinds makes the search undecided unless each kind of command has succeeded.
	NeedAllKinds bool
	// NoCrashes leaves out kills and failing writes.
	NoCrashes bool
	// FailOnDiskErrors makes the search undecided if no failing write can be tried.
	FailOnDiskErrors bool
	// Race runs some judged logs again under the race detector.
	Race bool
	// FailOnRaces makes any race a violation, such as a getter's. It needs Race.
	FailOnRaces bool
	// RepeatsRace is set for the replay of a saved race, which is undecided if its calls may not have overlapped.
	RepeatsRace bool
	// Accepted has the user's //lockstep:accept directives, whose findings are not reported. It may be nil.
	Accepted *accept.Set
	// AfterModule selects a native run: the machine has been searched as a WebAssembly module, and the logs come from
	// that search. A difference in fields that no snapshot holds is then a warning.
	AfterModule bool

	// Scratch is the absolute path of an empty directory for the machines' folders.
	Scratch string
	// Output receives what the machines print, from one goroutine at a time.
	Output io.Writer

	// Progress is called after each check. Like Found and Keep, it may be nil. Only one of the three is called at a
	// time.
	Progress func(Stats)
	// Found is called for each violation.
	Found func(*Violation)
	// Keep is called for each mixed or generated log that has reached new code, and so belongs in the corpus.
	Keep func(fsmlog.Log)

	// isReplay is set if only the given logs are judged.
	isReplay bool
}

// hasWalks reports whether the search generates entries to look for new code. A replay and a native run only judge what
// other searches have found.
func (o *Options) hasWalks() bool { return !o.isReplay && !o.AfterModule }

// forReplay returns o for judging only the given logs.
func (o Options) forReplay() Options {
	o.Steps, o.Duration = 0, 0
	o.isReplay = true
	return o
}

// forJobs returns a copy of o whose Output and functions are safe for concurrent use, and not nil.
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
