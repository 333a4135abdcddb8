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

// ErrPortInUse is the error of Suite.Refresh if the search's machine may have taken a port from a test.
var ErrPortInUse = errors.New("a test has found its port in use")

// Options control a recording of a Suite.
type Options struct {
	// Jobs is the number of tests that run at a time.
	Jobs int
	// Output receives what they print, and Progress is called after each. Both may be nil, and one runs at a time.
	Output   io.Writer
	Progress func(done, all int)
	// Search is the duration of the concurrent search, for Suite.Refresh.
	Search time.Duration
}

// Suite records one version of a package's tests, each in a process of its own, and keeps them in the user's cache.
type Suite struct {
	taps *Taps
	// names has the tests in the order in which they run.
	names []string
	run   func(context.Context, attempt, *allowance) (outcome, error)

	cache *usercache.Cache
	// key names the recording of this version. The entry latestKey has the key that was saved last for the package.
	key, latestKey string
}

// Suite returns the tests of b, with testdata as it is now.
func (b *Binary) Suite() *Suite {
	s := &Suite{taps: b.taps, names: b.likeliestFirst(), run: b.source.runAttempt, cache: usercache.Default()}
	s.key, s.latestKey = b.source.cacheKeys()
	return s
}

// Record returns the entries of the tests that begin within a minute. The cache only saves it time.
func (s *Suite) Record(ctx context.Context, o Options) (*Applied, error) {
	k, _ := s.load()
	if !k.IsCold {
		if err := s.newRun(k, o, 0).record(ctx); err != nil {
			return nil, err
		}
	}
	return s.applied(k, due), nil
}

// Kept returns all entries in the cache, or nil if the package was never recorded. It runs no test.
func (s *Suite) Kept() *Applied {
	k, found := s.load()
	if !found {
		return nil
	}
	applied := s.applied(k, due, extra, stale)
	applied.NeedsRefresh = !k.IsComplete
	return applied
}

// Refresh runs the tests that Record would, concurrently with a search, and returns all entries. If ctx ends, the next
// call continues its work.
func (s *Suite) Refresh(ctx context.Context, o Options) (*Applied, error) {
	k, _ := s.load()
	if !k.IsComplete {
		r := s.newRun(k, o, max(o.Search, packageTime))
		r.resume()
		if err := r.record(ctx); err != nil {
			return nil, err
		}
	}
	return s.applied(k, due, extra, stale), nil
}

// RecordLate runs the tests that a complete recording has left out, one at a time, until ctx ends. Their entries only
// go to the cache. They take turns across searches, so one that outlasts each search does not block the others.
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
		err := r.runRounds(ctx, []string{name})
		if o, ran := r.outcomes[name]; err == nil && ran && !o.collided {
			k.set(name, extra, o)
			size += logBytes(o.logs)
		}
	}
	s.save(k)
}

// applied returns the entries of the tests with the given statuses, of which due is the first. Each has its own limits,
// so that further tests never displace an entry of the due ones.
func (s *Suite) applied(k *kept, statuses ...status) *Applied {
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
		part := s.taps.choose(entries)

		// A search is undecided unless it judges half of Logs, so those must not grow from one search to the next.
		if status == due {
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
