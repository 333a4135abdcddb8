package fsmcheck

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// With Options.Race, some judged logs run again after the search, in a second binary with Go's race detector. A pairing
// selects two kinds of call that run concurrently at each entry: a reader, which is Persist or the machine's getters,
// and a writer, which is Apply or Restore. A pass runs a log once with one pairing.

const (
	// minRaced is the total up to which logs that add no coverage are raced too. One of them is raced even beyond it.
	minRaced = 6
	// maxRaced limits the logs that are raced because they add coverage.
	maxRaced = 32
	// searchPasses is the number of passes for each log and pairing. Four passes have each order of the two calls, on
	// one processor and on several.
	searchPasses = 4
	// replayPasses replaces searchPasses in the replay of one log, since the detector does not see a race in every
	// pass.
	replayPasses = 30
	// maxOverlaps limits the concurrent steps of a pass. A longer log applies several entries in each step.
	maxOverlaps = 48
	// leastRaceTime is the least time that the races of a timed search get. Otherwise they get half of
	// Options.Duration, on top of it.
	leastRaceTime = 10 * time.Second
)

func isGetterNamed(name string) func(protocol.Getter) bool {
	return func(g protocol.Getter) bool { return g.Name == name }
}

// raceQueue has the judged logs that will run under the race detector, each with one script.
type raceQueue struct {
	// novel has the logs that have added coverage.
	novel []job
	// others has the longest of the remaining logs.
	others []job
	// goals is the coverage of all offered logs: blocks of code, and kinds of command.
	goals map[int]bool
	// baseline is that of any one worker. It may be read once all workers have ended.
	baseline *baseline
}

// offerToRace queues a runner's current log. plain is its uninterrupted run, or nil.
func (s *search) offerToRace(rn *runner, judged script, plain *runResult) {
	if !s.options.Race || plain == nil {
		return
	}
	next, goals := rn.job, s.frontier.GoalsIn(judged.Entries, plain.Replies)
	next.scripts = []script{judged}

	s.mu.Lock()
	defer s.mu.Unlock()
	q := &s.races

	// The union is larger than q.goals if the log has added coverage.
	for goal := range q.goals {
		goals[goal] = true
	}
	if (len(goals) > len(q.goals) && len(q.novel) < maxRaced) || s.options.isReplay {
		q.novel = append(q.novel, next)
	} else { // a longer log has more pairs of states and entries
		q.others = append(q.others, next)
		slices.SortStableFunc(q.others, func(a, b job) int { return b.scripts[0].Commands() - a.scripts[0].Commands() })
		q.others = q.others[:min(len(q.others), minRaced)]
	}
	q.goals = goals
	q.baseline = &rn.baseline
}

// racer runs logs under the race detector.
type racer struct {
	*runner
	passes int
	// getters has the getters that are still raced: those that have neither had a race, nor failed when called alone.
	getters []protocol.Getter
	// failingGetters names the getters that block or panic when called alone.
	failingGetters []string
	// brokenByRestore names the getters that panic even after Restore has returned.
	brokenByRestore []string
	// overlapped says whether a reader has run concurrently with a writer. Its keys are the names of getters, and the
	// pairingText of each pairing with Persist that was tried.
	overlapped map[string]bool
	// reported has the headlines of the reported races, and the pairingText of the reported failures.
	reported map[string]bool
	// hung is true for the pairingText of each pairing in which a call has hung.
	hung map[string]bool
	// skipsCleanups is set once a cleanup of lockstepFSM has failed. It may have waited for a transaction that a getter
	// has returned.
	skipsCleanups bool
	began         time.Time
}

// raceAndConclude runs the race detector if that is asked for, and returns the result of the whole search. All workers
// have ended.
func (s *search) raceAndConclude(ctx context.Context) *Result {
	notes := s.paceNotes() // the race detector slows every call
	before := len(s.ledger.caveats)
	s.race(ctx)
	added := slices.Clone(s.ledger.caveats[before:])

	result := s.result()
	result.Notes = notes
	result.RaceCaveats = added
	if s.options.Race && s.tally.stats.Raced == 0 && len(result.Violations)+len(result.Undecided) == 0 {
		result.Undecided = []string{"no log could be run under the race detector"}
	}
	return result
}

// race runs the queued logs under the race detector.
func (s *search) race(ctx context.Context) {
	q := s.races
	if q.baseline == nil || s.ledger.isDecided() {
		return
	}

	r := &racer{runner: s.newRunner(ctx, filepath.Join(s.options.Scratch, "race")), passes: searchPasses,
		getters: s.program.Race.Getters, overlapped: map[string]bool{}, reported: map[string]bool{},
		hung: map[string]bool{}, began: time.Now()}
	defer r.close()
	r.baseline = *q.baseline
	r.host.Binary = s.program.Race.Binary
	if s.options.isReplay && len(q.novel) == 1 {
		r.passes = replayPasses
	}

	for _, next := range append(q.novel, q.others[:min(len(q.others), max(1, minRaced-len(q.novel)))]...) {
		if r.isLate() || r.isDone() {
			break
		}
		r.startJob(next)
		if r.raceLog(next.scripts[0]) {
			s.tally.stats.Raced++
		}
		s.update(s.reportProgress)
	}
	r.reportUnraced()
}

func (r *racer) isDone() bool { return r.ctx.Err() != nil || r.ledger.isDecided() }

// isLate reports whether the time for races is over. The first log has no limit, since the verdict needs one raced log.
func (r *racer) isLate() bool {
	limit := r.options.Duration
	return limit > 0 && r.search.tally.stats.Raced > 0 && time.Since(r.began) > max(limit/2, leastRaceTime)
}

// reportUnraced tells the ledger which calls have never run concurrently.
func (r *racer) reportUnraced() {
	l := r.ledger
	withApply := pairingText(protocol.Pairing{Persists: true})
	withRestore := pairingText(protocol.Pairing{Persists: true, Restores: true})
	switch {
	case l.isDecided():
		return
	case r.ctx.Err() != nil:
		l.undecided("the search was interrupted")
	case !r.overlapped[withApply] && !r.overlapped[withRestore]:
		l.undecided("Persist could not be run under the race detector")
	}

	for _, text := range []string{withApply, withRestore} {
		// A saved log may be too short for a pairing. Its race cannot have been in that pairing, so that needs no
		// caveat.
		hasRun, wasTried := r.overlapped[text]
		if !hasRun && !r.reported[text] && (wasTried || !r.options.RepeatsRace) {
			l.caveat("the race detector never saw " + text)
		}
	}
	if len(r.program.Race.Getters) == 0 && (!r.options.RepeatsRace || r.options.FailOnRaces) {
		l.caveat("no getter was raced, since none was found")
	}

	var uncalled []string
	for _, g := range r.getters {
		if !r.overlapped[g.Name] {
			uncalled = ordered.Add(uncalled, g.Name)
		}
	}
	if r.failingGetters != nil {
		l.caveat("getters that block or panic were not raced: " + listOf(r.failingGetters))
	}
	if r.brokenByRestore != nil {
		l.caveat("getters that panic after Restore were not raced with it: " + listOf(r.brokenByRestore))
	}
	if uncalled != nil {
		l.caveat("getters for which no receiver or arguments were found were not raced: " + listOf(uncalled))
	}
}

// raceLog runs a script with each of the four pairings, and reports whether any calls have overlapped.
func (r *racer) raceLog(s script) (hasRaced bool) {
	r.dropFailingGetters(s)
	for _, p := range []protocol.Pairing{{Persists: true}, {Persists: true, Restores: true}, {}, {Restores: true}} {
		if r.isLate() {
			break
		}

		// The detector reports only one race for an address. A getter that has raced is removed from r.getters, and the
		// pairing runs again until no getter is removed.
		for before := -1; before != len(r.getters) && !r.hung[pairingText(p)] && !r.isDone(); {
			before = len(r.getters)
			if p.Getters = r.getters; before == 0 && !p.Persists {
				break
			}

			t := r.runPasses(s, p, r.passes)
			hasRaced = hasRaced || t.hasOverlapped || t.races != nil
			r.reportAll(s, p, t.races)
			if f := t.failure; f != nil && before == len(r.getters) && !r.isDone() {
				r.hung[pairingText(p)] = f.Is(session.Hang)
				r.noteFailure(p, f)
			}
		}
	}
	return hasRaced
}

// dropFailingGetters removes the getters that block or panic without any concurrency. It calls them on a machine of
// their own, since such calls fill the machine's caches.
func (r *racer) dropFailingGetters(s script) {
	fails := func(getters ...protocol.Getter) bool {
		return r.runPasses(s, protocol.Pairing{Getters: getters, IsSerial: true}, 1).failure != nil
	}

	// If the script also fails without getters, none of them is to blame.
	if len(r.getters) == 0 || !fails(r.getters...) || fails() {
		return
	}
	for _, g := range r.getters {
		if fails(g) && !r.isDone() {
			r.failingGetters = ordered.Add(r.failingGetters, g.Name)
			r.leaveOut(g.Name)
		}
	}
}

func (r *racer) leaveOut(getter string) {
	r.getters = slices.DeleteFunc(slices.Clone(r.getters), isGetterNamed(getter))
}

// raceTrial is the outcome of the passes of one pairing.
type raceTrial struct {
	races         []race
	hasOverlapped bool
	failure       *session.Failure
	// snapshots has the snapshots of earlier passes, by the number of entries in each.
	snapshots map[int][]byte
}

// runPasses runs passes of a pairing in a new process, since the detector reports each race only once in a process.
func (r *racer) runPasses(s script, p protocol.Pairing, passes int) (t raceTrial) {
	t.snapshots = map[int][]byte{}
	var output raceOutput
	r.host.Output = io.MultiWriter(&output, r.options.Output)
	for p.Pass = 0; p.Pass < passes && t.failure == nil && !r.isDone(); p.Pass++ {
		r.runPass(s, p, &t)
	}
	r.host.Stop()

	build := fsmprogram.RaceBuild{Getters: p.Getters, UserFile: r.program.Race.UserFile}
	t.races = racesIn(&build, string(output.text))

	// A getter that panics only during Restore has a race, even if the detector has not seen it.
	if f := t.failure; f != nil && f.Response.Overlapped.Panicked != "" {
		t.races = append(t.races, race{{method: f.Response.Overlapped.Panicked, verb: f.Text, isGetter: true,
			frames: strings.Split(f.Response.Stack, ", ")}, {method: "Restore"}})
	}
	return t
}

// runPass runs a script once with a pairing, and adds the outcome to t. The races go to the process's output.
func (r *racer) runPass(s script, p protocol.Pairing, t *raceTrial) {
	// OtherInit keeps each sync.Pool empty. A pooled buffer of fmt or of a codec would synchronize two calls, and hide
	// their race.
	run := r.beginSession(&runResult{OtherInit: true})
	defer func() {
		if r.skipsCleanups {
			run.Kill()
		}
		run.Close()
		r.skipsCleanups = r.skipsCleanups || run.CleanupFailed
	}()

	run.Limit = process.Limit{Time: callLimit}
	if p.IsSerial && p.Getters != nil {
		run.Limit = untilBlocked.limit()
	}
	t.failure = run.Do(session.Open{})

	// size is the number of entries in a step. Some passes keep a snapshot open for further entries.
	size := 1 + len(s.Entries)/maxOverlaps
	if p.Persists {
		size += p.Pass / 2 % 3
	}
	for at, n := 0, 0; at < len(s.Entries) && t.failure == nil; n++ {
		step, entries := p, s.Entries[at:min(at+size, len(s.Entries))]
		if s.UpTo(at).Commands() == 0 { // a machine may rely on a command before its first snapshot
			entries = entries[:1]
			if entries[0].IsConfiguration() || (p.Persists && !p.Restores) {
				step = protocol.Pairing{}
			}
		} else if n%2 == 1 { // restore a later state, since Restore may skip a state that the machine has
			step.Later = t.snapshots[at+len(entries)]
		}
		step.Keys = r.keysOf(entries[0])

		var out protocol.Overlapped
		out, t.failure = run.Overlap(session.Apply{Entries: entries, At: at}, step)
		for _, name := range out.Readers {
			r.overlapped[name] = r.overlapped[name] || !p.IsSerial
			t.hasOverlapped = true
		}
		if step.Persists {
			r.overlapped[pairingText(p)] = r.overlapped[pairingText(p)] || len(out.Readers) > 0
		}
		r.brokenByRestore = ordered.Add(r.brokenByRestore, out.Broken...)

		at += len(entries)
		if out.Saved != nil {
			t.snapshots[at] = out.Saved
		}
	}
}

// keysOf returns the first values in a command. They become arguments of getters, which then ask for the data that the
// command changes.
func (r *racer) keysOf(e entry) (keys []string) {
	const most, largest = 4, 1 << 16 // a getter may take a number for a size
	if r.program.Rewrite != nil && !e.IsConfiguration() {
		r.program.Rewrite(e.Data, func(_, text string) string {
			if n, _ := strconv.ParseUint(text, 10, 64); n <= largest && len(keys) < most {
				keys = ordered.Add(keys, text)
			}
			return text
		})
	}
	return keys
}

// noteFailure records the first failure of a pairing as a caveat. In the replay of a saved race, it makes the search
// undecided if the race may have been in this pairing.
func (r *racer) noteFailure(p protocol.Pairing, f *session.Failure) {
	if text := pairingText(p); !r.reported[text] {
		r.reported[text] = true
		enter := r.ledger.caveat
		if o := r.options; o.RepeatsRace && (p.Persists || o.FailOnRaces) { // a saved log does not name its pairing
			enter = r.ledger.undecided
		}
		enter(fmt.Sprintf("a run of %s ended early (%s)", text, narrator{r.runner}.failureText(f)))
	}
}
