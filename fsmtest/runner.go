package fsmtest

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// runner holds the state of one call to Run.
type runner struct {
	Options
	t                    testing.TB
	kind                 reflect.Type     // the state machine's type
	rule                 image.Rule       // reads the machine and its answers
	machineCount         int              // number of machines created
	noise                map[*check]noise // for each check, the paths whose differences are not reported
	reported             map[*check]bool  // checks that have reported a failure
	noted                map[*check]bool  // checks that have produced a note
	reportedPaths        map[string]bool  // path patterns whose differences were already reported
	failures             []*failure       // errors and panics that were already reported
	refusesEmptySnapshot bool             // the machine refuses a snapshot before its first command
	reproCommand         string           // the command line that reproduces a failure
	failed               bool
	pausing              bool        // this is the test with virtual pauses between commands
	deadline             time.Time   // the fuzzer's deadline for the current input; zero for none
	addTally             func(tally) // in a child process, called with the counts of each run
	seed                 uint64      // the seed that is being tested; 0 in Fuzz
	unconfirmed          unconfirmed // findings from command lists that did not recur

	empty     *image.Image // the memory of a new machine
	survey    image.Survey // what the walk found in a machine that has applied commands
	usesFiles bool         // New or Open has created a temporary directory
	coverage  coverage
}

func newRunner(t testing.TB, o Options) *runner {
	t.Helper()
	if o.New == nil && o.Open == nil || o.Command == nil {
		t.Fatal("fsmtest: Options need New, which makes a machine, and Command, which generates a command for it")
	}
	if o.Commands < 0 || o.Seeds < 0 || *seedsFlag < 0 {
		t.Fatalf("fsmtest: Options.Commands is %d, Options.Seeds %d and -fsmtest.seeds %d: none may be negative", o.Commands, o.Seeds, *seedsFlag)
	}
	o.Client.validate(t)
	if o.Commands == 0 {
		o.Commands = defaultCommands
	}
	rn := &runner{Options: o, t: t, reported: map[*check]bool{}, noted: map[*check]bool{}, noise: map[*check]noise{}, reportedPaths: map[string]bool{}}
	h := newHost(t)
	defer h.close()
	machine := rn.machine(h)
	if machine == nil {
		t.Fatal("fsmtest: New returned nil instead of a machine")
	}
	rn.kind = reflect.TypeOf(machine)
	rn.rule = *ruleFor(rn.kind)
	rn.coverage.matched, rn.usesFiles = map[string]bool{}, len(h.dirs) > 0
	rn.coverage.unread = map[string]string{}
	rn.refusesEmptySnapshot = refusesSnapshot(machine)
	return rn
}

// ruleFor returns the rule that reads a machine of type t. The test reads no source, so no directive can mark the
// user's loggers.
func ruleFor(t reflect.Type) *image.Rule {
	return &image.Rule{Modules: []string{modulePathOf(t)}, SkipOwnLoggers: true, StrictTrees: true}
}

// modulePathOf guesses the module path of a type from the first three elements of its import path: host, owner and
// name.
func modulePathOf(t reflect.Type) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	path := strings.SplitN(t.PkgPath(), "/", 4)
	return strings.Join(path[:min(3, len(path))], "/")
}

// length returns the number of commands to generate for a seed. Seeds 1 to 4 get 1/64, 1/16, all and 1/4 of
// Options.Commands, and later seeds repeat that cycle. Short lists come first so that early failures need little
// shrinking.
func (rn *runner) length(seed uint64) int { return max(1, rn.Commands/[]int{4, 64, 16, 1}[seed%4]) }

// generate generates the script of a seed.
func (rn *runner) generate(seed uint64) script {
	r := rand.New(rand.NewPCG(seed, 0))
	commands := make([][]byte, rn.length(seed))
	for i := range commands {
		commands[i] = rn.Command(r)
	}
	s := rn.script(r, commands)
	// In every other long list, move the snapshot earlier, so that four fifths of the commands follow it. By default
	// that is over a thousand.
	if seed%8 == 3 {
		earlier := max(0, s.cut-(len(s.entries)+4)/5)
		s.cut, s.late = s.cut-earlier, s.late-earlier
	}
	return s
}

// script assigns indexes to commands, and chooses where a snapshot is taken and written.
func (rn *runner) script(r *rand.Rand, commands [][]byte) script {
	s := script{entries: newEntries(r, commands, 0)}
	s.cut = len(s.entries)/4 + r.IntN(1+len(s.entries)/2)
	if r.IntN(4) == 0 {
		s.cut = 1 + r.IntN(3) // raft may also snapshot a machine that has applied almost nothing
	}
	s.cut = min(s.cut, len(s.entries))
	s.late = min(len(s.entries), s.cut+1+r.IntN(20))
	var other [][]byte
	for range 20 {
		other = append(other, rn.Command(r))
	}
	s.other = newEntries(r, other, 5)
	return s
}

// checkScript runs all checks on one script and reports the violations. It skips checks that have already failed or
// that do not apply to the machine, and all checks if the script causes an error or a panic.
func (rn *runner) checkScript(s script) {
	rn.t.Helper()
	defer refuseTooLarge(rn.t)
	// The overwriting check discards the outcome of s.other, so those commands are checked for a panic here.
	prior, plain := script{entries: s.other, cut: len(s.other)}, rn.runScript(s, variant{})
	if rn.reportFailure(s, plain) || rn.reportFailure(prior, rn.runScript(prior, variant{})) {
		return
	}
	rn.recordCoverage(s, plain)
	machine, fromSnapshot := rn.sample(s), rn.runScript(s, restoreCheck.other)
	all := checks
	if rn.Open != nil {
		all = slices.Concat(checks, restartChecks)
	}
	for _, w := range all {
		if rn.reported[w] || rn.isOverdue() || w.appliesTo != nil && !w.appliesTo(machine) {
			continue
		}
		// To save time, all checks reuse the outcomes plain and fromSnapshot. confirm repeats a difference on new
		// machines.
		base, other := plain, fromSnapshot
		if w.base.atCut != nil {
			base = fromSnapshot
		}
		if w != restoreCheck {
			other = rn.runScript(s, w.other)
		}
		if w == repeatCheck && rn.coverage.varied == nil && !bytes.Equal(base.finalSnapshot, other.finalSnapshot) {
			rn.coverage.varied, rn.coverage.variedSeed = &s, rn.seed
		}
		f := rn.rootCause(rn.confirm(w, s, rn.judge(w, s, base, other, rn.noise[w])))
		// Restore cannot overwrite a field that the snapshot omits. Check for such a field, and report it first.
		if f != nil && f.check == overwriteCheck && !rn.reported[restoreCheck] {
			if lacks := rn.find(restoreCheck, prior); lacks != nil {
				rn.reported[restoreCheck] = true
				rn.emit(lacks)
			}
		}
		if f == nil && !rn.failed {
			f = rn.findUnseen(w, s)
		}
		if f != nil && !rn.isDuplicate(f) {
			rn.reported[f.check], rn.noted[f.check] = !f.note, true
			rn.emit(f)
		}
	}
}

// isDuplicate reports whether f would only repeat an earlier report: its error or panic, or all of its differing paths,
// have been reported already.
func (rn *runner) isDuplicate(f *finding) bool {
	if f.failure != nil {
		return slices.ContainsFunc(rn.failures, f.failure.same)
	}
	return len(f.differences) > 0 && f.where != inAnswers && !slices.ContainsFunc(f.differences, func(d image.Difference) bool { return !rn.reportedPaths[d.Kind] })
}

// sample returns a new state machine whose cleanups have already run, so only its type may be used. The first call also
// stores the memory of an empty machine in rn.empty. Unless Options.State is set, that call then records in rn.survey
// which kinds of storage the machine uses after some entries of s.
func (rn *runner) sample(s script) raft.FSM {
	h := newHost(rn.t)
	defer h.close()
	r := rn.replica(h, variant{}, len(s.entries))
	if rn.empty == nil {
		rn.empty = r.captureState()
		before := image.PlainFiles(h.dirs)
		if r.feed(s.entries, 0, min(len(s.entries), unseenEntries)); rn.State == nil {
			rn.survey = rn.surveyOf(r.fsm)
			rn.survey.Files = !maps.Equal(before, image.PlainFiles(h.dirs))
		}
	}
	return r.fsm
}

// surveyOf returns the kinds of storage in a machine's memory.
func (rn *runner) surveyOf(machine raft.FSM) image.Survey {
	_, s := rn.rule.Read(machine)
	if s.Provisional { // image.Differences leaves out those rows
		s.Store = true
		s.Skipped = append(s.Skipped, "leveldb.DB")
	}
	return s
}

// machine returns an empty machine.
func (rn *runner) machine(h *host) raft.FSM {
	rn.machineCount++
	if rn.Open == nil {
		return rn.New(h)
	}
	h.folder = &folder{dir: h.TempDir()}
	h.Cleanup(h.folder.close)
	return h.folder.open(rn)
}

// reportFailure reports whether out, the outcome of s without a variant, has an error or a panic. If so, it shrinks the
// script and fails the test.
func (rn *runner) reportFailure(s script, out *outcome) bool {
	rn.t.Helper()
	if out.failure == nil {
		return false
	}
	if out.failure.entry >= 0 {
		s = s.without(out.failure.entry+1, len(s.entries))
	}
	rn.emit(rn.shrink(&finding{check: &check{}, failure: out.failure, script: s}, nil, rn.deadlineIn(shrinkTime)))
	return true
}

// find runs one check on a script.
func (rn *runner) find(w *check, s script) *finding {
	return rn.confirm(w, s, rn.try(w, s, rn.noise[w]))
}

// confirm returns the finding f, shrunk to the fewest commands, if it is reproducible and not noise. Otherwise, or if f
// is nil, it returns nil.
func (rn *runner) confirm(w *check, s script, f *finding) *finding {
	if f = rn.reproduce(w, s, f); f == nil {
		return nil
	}
	return rn.shrink(f, rn.noise[w], rn.deadlineIn(shrinkTime))
}

// reproduce reruns the check w on s to see whether its finding f is reproducible. It first learns which paths differ
// even between identical runs, and ignores those. If a finding then appears twice more within a few runs, recurring
// returns the last one, unless it is a note and w has already produced one. If too few appear, it records f as
// unconfirmed and returns nil.
func (rn *runner) reproduce(w *check, s script, f *finding) *finding {
	if f == nil {
		return nil
	}
	known := rn.learnNoise(w, s)
	maps.Copy(known, rn.noise[w])
	rn.noise[w] = known
	if w == restoreCheck {
		rn.learnCaches(s, f.differences, known)
	}
	for found, played := 0, 0; found < 2; played++ {
		switch next := rn.try(w, s, known); {
		case next != nil:
			f = next
			found++
		case played >= rn.tries(w)*2, rn.isOverdue():
			rn.recordUnconfirmed(f, known)
			return nil
		}
	}
	if f.note && rn.noted[w] {
		return nil
	}
	return f
}

func (rn *runner) emit(f *finding) {
	rn.t.Helper()
	for _, d := range f.differences {
		// Record the path as reported, so that other checks do not repeat it. Paths from the overwriting check are not
		// recorded: it alone restores into a used machine, so another check's difference has another cause.
		if f.where != inAnswers && f.check != overwriteCheck {
			rn.reportedPaths[d.Kind] = true
		}
	}
	if f.failure != nil && !f.note {
		rn.failures = append(rn.failures, f.failure)
	}
	rn.logOrFail(rn.report(f), f.note)
}

func (rn *runner) logOrFail(text string, note bool) {
	rn.t.Helper()
	if note {
		rn.t.Log("note: " + text)
		return
	}
	if rn.reproCommand != "" {
		text += "to repeat it: " + rn.reproCommand
	}
	rn.failed = true
	rn.t.Error(text)
}

// refuseTooLarge recovers the panic tooLarge, and fails the test with advice. It must be deferred.
func refuseTooLarge(t testing.TB) {
	t.Helper()
	switch p := recover(); p.(type) {
	case nil:
	case image.TooLarge:
		t.Fatalf("fsmtest: the machine holds more than %d values or a very long chain of pointers, too much to compare. Let Options.State return its state, or a hash of it.", image.MaxParts)
	default:
		panic(p)
	}
}
