package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// ErrPortInUse is the error of Suite.Refresh if a test has found its port in use, which the concurrent search's machine
// may have caused.
var ErrPortInUse = errors.New("a test has found its port in use")

// Options control a recording of a Suite.
type Options struct {
	// Jobs is the number of tests that run at a time.
	Jobs int
	// Output receives what the tests print. It may be nil.
	Output io.Writer
	// Progress is called after each test. It may be nil. Calls of Progress and writes to Output never overlap.
	Progress func(done, all int)
	// Search is the duration of the concurrent search, for Suite.Refresh.
	Search time.Duration
}

// Suite records the entries that one version of a server's tests apply, and keeps them in the user's cache. Each test
// runs in a process of its own. A recording has two limits, after which no further test begins: about a minute of time,
// and maxReadBytes of logs.
//
// A repeatable search waits for Record. A timed search starts at once with Cached, and meanwhile calls Refresh and then
// RecordLate.
type Suite struct {
	taps *Taps
	// names has the tests in the order in which they run.
	names []string
	// run runs one test. The tests of this package replace it.
	run func(context.Context, attempt, *budget) (outcome, error)

	cache *usercache.Cache
	// key is the cache key of this version's recording.
	key string
	// latestKey is the cache key of a pointer: its value is the key that was saved last for the package.
	latestKey string
}

// Suite returns the tests of b, with testdata as it is now.
func (b *Binary) Suite() *Suite {
	s := &Suite{taps: b.taps, names: b.likeliestFirst(), run: b.source.runAttempt, cache: usercache.Default()}
	s.key, s.latestKey = b.source.cacheKeys()
	return s
}

// Record returns the entries of the tests that begin within a minute. It uses the cache only if that gives the result
// of an empty cache.
func (s *Suite) Record(ctx context.Context, o Options) (*Applied, error) {
	k, _ := s.load()
	if !k.IsCold {
		if err := s.newRun(k, o, 0).record(ctx); err != nil {
			return nil, err
		}
	}
	return s.applied(k, statusInLimits), nil
}

// Cached returns all entries in the cache, or nil if the package was never recorded. It runs no test.
func (s *Suite) Cached() *Applied {
	k, found := s.load()
	if !found {
		return nil
	}
	applied := s.applied(k, statusInLimits, statusBeyondLimits, statusStale)
	applied.NeedsRefresh = !k.IsComplete
	return applied
}

// Refresh runs the tests that Record would, concurrently with a search, and returns all entries. If ctx ends, the next
// call continues its work.
func (s *Suite) Refresh(ctx context.Context, o Options) (*Applied, error) {
	k, _ := s.load()
	if !k.IsComplete {
		r := s.newRun(k, o, max(o.Search, maxTestingTime))
		r.resume()
		if err := r.record(ctx); err != nil {
			return nil, err
		}
	}
	return s.applied(k, statusInLimits, statusBeyondLimits, statusStale), nil
}

// RecordLate runs the tests that a complete recording has left out, one at a time, until ctx ends. Their entries only
// go to the cache, for later searches. The test that was started longest ago goes first, so a test that outlasts every
// search does not block the others.
func (s *Suite) RecordLate(ctx context.Context) {
	k, _ := s.load()
	names := slices.DeleteFunc(slices.Clone(s.names), func(name string) bool { return k.Tests[name].isFresh() })
	slices.SortStableFunc(names, func(a, b string) int { return k.Tests[a].Turn.Compare(k.Tests[b].Turn) })
	if !k.IsComplete || len(names) == 0 {
		return
	}

	var size int64
	for _, t := range k.Tests {
		if t.isFresh() {
			size += logBytes(t.Logs)
		}
	}
	for _, name := range names {
		if ctx.Err() != nil || size > maxReadBytes {
			break
		}
		t := k.Tests[name]
		t.Turn = time.Now()
		k.Tests[name] = t

		// After an error the test still counts as left out, which the verdict says.
		r := s.newRun(k, Options{}, 0)
		err := r.runWithRetries(ctx, []string{name})
		if o, ran := r.outcomes[name]; err == nil && ran && !o.portInUse {
			k.set(name, statusBeyondLimits, o)
			size += logBytes(o.logs)
		}
	}
	s.save(k)
}

// applied returns the entries of the tests with the given statuses. The first status must be statusInLimits, whose logs
// become Applied.Logs; all others become Applied.Stale. The limits on entries apply to each status separately, so that
// further tests never displace an entry of Applied.Logs.
func (s *Suite) applied(k *cachedRecording, statuses ...testStatus) *Applied {
	all, byProblem, left := &Applied{}, map[string][]string{}, len(s.names)
	for _, status := range statuses {
		entries := &entryLogs{isNative: true}
		for _, name := range s.names {
			t := k.Tests[name]
			if t.Status != status {
				continue
			}
			for _, log := range t.Logs {
				entries.add(name, log)
			}
			if t.isFresh() {
				left--
				byProblem[t.Problem] = append(byProblem[t.Problem], name)
			}
		}

		isOfOtherMachine := func(log Log) bool { return all.Logs != nil && log.Machine != all.Logs[0].Machine }
		entries.logs = slices.DeleteFunc(entries.logs, isOfOtherMachine)
		part := s.taps.selectMachine(entries)

		// A search is undecided unless it judges half of Logs, so those must not grow from one search to the next.
		if status == statusInLimits {
			all = part
		} else {
			all.Stale = append(all.Stale, part.Logs...)
		}
	}

	if left > 0 {
		all.Problems = append(all.Problems,
			fmt.Sprintf("%d of %d tests did not run within the limits", left, len(s.names)))
	}
	delete(byProblem, "")
	all.Problems = append(all.Problems, problemClauses(byProblem)...)
	return all
}
