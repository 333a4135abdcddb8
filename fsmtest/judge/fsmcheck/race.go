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

const (
	// A search races up to maxRaced logs that add coverage, and others until it has minRaced.
	minRaced, maxRaced = 6, 32
	// A pass runs a log once. Four have each order of the calls, on one processor and on several.
	// A replay makes many more, since the detector does not see a race in every pass.
	searchPasses, replayPasses = 4, 30
	// maxOverlaps limits those of a pass. A longer log has several entries in each.
	maxOverlaps = 48
	// A timed search races for another half of its time, but at least for leastRaceTime.
	leastRaceTime = 10 * time.Second
)

func isGetterNamed(name string) func(protocol.Getter) bool {
	return func(g protocol.Getter) bool { return g.Name == name }
}

// raceQueue has the judged logs that the race detector will get, each with one script.
type raceQueue struct {
	// novel has those that have added to goals.
	novel, others []job
	goals         map[int]bool
	// baseline belongs to any one job. It may be read once all jobs have ended.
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
	for goal := range q.goals {
		goals[goal] = true
	}
	if len(goals) > len(q.goals) && len(q.novel) < maxRaced || s.options.isReplay {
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
	// getters has those that have neither raced, nor failed when called alone. dropped names the latter.
	getters        []protocol.Getter
	failingGetters []string
	// brokenByRestore names those that panic once Restore has returned.
	brokenByRestore []string
	// overlapped says for getters, and for the pairings of Persist that were tried, whether they have overlapped a writer.
	// reported has the keys of races and failures, and hung the pairings that have reached the time limit.
	overlapped, reported, hung map[string]bool
	// skipsCleanups is set once one has failed. It may wait for a transaction that a getter has returned.
	skipsCleanups bool
	began         time.Time
}

// raceAndConclude returns the result, with that of the race detector. All jobs have ended.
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

// isLate reports whether the time is over. The first log has no limit, since the verdict needs one.
func (r *racer) isLate() bool {
	limit := r.options.Duration
	return limit > 0 && r.search.tally.stats.Raced > 0 && time.Since(r.began) > max(limit/2, leastRaceTime)
}

// reportUnraced enters what was not raced.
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
		// A saved log that is too short for a pairing has not raced in it.
		if hasRun, wasTried := r.overlapped[text]; !hasRun && !r.reported[text] && (wasTried || !r.options.RepeatsRace) {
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

// raceLog tries one pairing at a time, and reports whether any calls have overlapped.
func (r *racer) raceLog(s script) (hasRaced bool) {
	r.dropFailingGetters(s)
	for _, p := range []protocol.Pairing{{Persists: true}, {Persists: true, Restores: true}, {}, {Restores: true}} {
		if r.isLate() {
			break
		}

		// The detector reports one race at an address. So the other getters run again without those that have raced.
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

// dropFailingGetters calls the getters alone, on a machine of their own: those calls fill its caches.
func (r *racer) dropFailingGetters(s script) {
	fails := func(getters ...protocol.Getter) bool {
		return r.runPasses(s, protocol.Pairing{Getters: getters, IsSerial: true}, 1).failure != nil
	}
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
	// snapshots has those of earlier passes, by their numbers of entries.
	snapshots map[int][]byte
}

// runPasses runs passes in a new process, since the detector reports each race only once.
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
	if f := t.failure; f != nil && f.Response.Overlapped.Panicked != "" {
		t.races = append(t.races, race{{method: f.Response.Overlapped.Panicked, verb: f.Text, isGetter: true,
			frames: strings.Split(f.Response.Stack, ", ")}, {method: "Restore"}})
	}
	return t
}

func (r *racer) runPass(s script, p protocol.Pairing, t *raceTrial) {
	// OtherInit keeps each sync.Pool empty. A buffer that fmt or a codec passes on would order two calls.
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

	// Some passes keep a snapshot open for several entries.
	size := 1 + len(s.Entries)/maxOverlaps
	if p.Persists {
		size += p.Pass / 2 % 3
	}
	for at, n := 0, 0; at < len(s.Entries) && t.failure == nil; n++ {
		step, entries := p, s.Entries[at:min(at+size, len(s.Entries))]
		if s.UpTo(at).Commands() == 0 { // a machine may rely on a command before its first snapshot
			entries = entries[:1]
			if entries[0].IsConfiguration() || p.Persists && !p.Restores {
				step = protocol.Pairing{}
			}
		} else if n%2 == 1 { // Restore may skip a state that the machine has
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

// keysOf returns the first values in a command, so that getters ask for the record that it changes.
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

// noteFailure enters the first failure of a pairing that does not run again.
func (r *racer) noteFailure(p protocol.Pairing, f *session.Failure) {
	if text := pairingText(p); !r.reported[text] {
		r.reported[text] = true
		enter := r.ledger.caveat
		if o := r.options; o.RepeatsRace && (p.Persists || o.FailOnRaces) { // a file does not name its pairing
			enter = r.ledger.undecided
		}
		enter(fmt.Sprintf("a run of %s ended early (%s)", text, narrator{r.runner}.failureText(f)))
	}
}
