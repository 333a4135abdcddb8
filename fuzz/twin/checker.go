package twin

import (
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// Checker runs the twins of one program.
type Checker struct {
	*Program
	Counts Counts
	// Ended, unless it is nil, is asked before each twin whether to give up.
	Ended func() bool
	// Deep makes the next checks run much more of a long sequence.
	Deep bool
	// RecordedLogs, unless it is 0, makes Judge take a sequence for one of that many logs (see recorded.go).
	RecordedLogs int
	// FoundRow, unless it is nil, receives a row before shrinking, whenever its field differs in a new way.
	FoundRow func(*runner.Failure)

	engine   *canister.Engine
	original *machine
	// order has the original's settings up to a snapshot. It is zero except in a further map order (orders.go).
	order hooks.Settings
	// reinstalled has the machines of twins whose initialization differs.
	reinstalled map[hooks.Settings]*machine
	// initialState is the original's initial state. If it is nil, fields cannot be read.
	initialState                 *gostate.State
	hasVariables                 bool
	compareWork, lastCompareWork uint64

	// wanted reports whether a difference with the key is of interest, and found receives it.
	wanted func(runner.Key) bool
	found  []*difference
	// violations counts all that were reported, wanted or not, except those in guessed getters.
	violations uint64
	// known has the keys that Nondeterminism and Snapshots have returned, each with the trial that has shown it.
	known map[runner.Key]*trial
	// base has the steps with which the search's sequences begin, and prepared is their run.
	base     *sequence.Trace
	prepared *run
	// searching is set while a sequence of a search is checked, which saves work where it can, and glancing during
	// Glance.
	searching, glancing bool
	// searchedSequences counts those sequences.
	searchedSequences uint64
	// listsInMapOrder has the methods whose replies follow map order.
	listsInMapOrder map[string]bool
	// restoreReadsClock is set once a Restore has read the clock, or set a timer.
	restoreReadsClock bool
	// restoredReadsZone is set once a Restore, or a call after it, has read the local time zone.
	restoredReadsZone bool
	// restoreDiffCounts counts how often each field has differed after a Restore.
	restoreDiffCounts map[string]int
	// probeCounts is for isProbeDue.
	probeCounts map[string]int

	// latentExamples has the latent differences, and carried the fields whose differences a snapshot has carried (latent.go).
	latentExamples map[runner.Key]*latentExample
	carriedFields  []string
	// latentPaths has the paths of the latent differences without keys, by their subjects.
	latentPaths map[string][]string
	// databases has the subjects of the findings that stand for a whole database.
	databases []string
	// inGetter has the known keys for which isInGetter holds.
	inGetter map[runner.Key]bool
	// pendingLatentTraces has the sequences that have first shown a latent difference, for saveAfterLatent.
	pendingLatentTraces []*sequence.Trace
	// reproducesFieldDiff is set while a row is reproduced. That needs no probes, and ends at the first example.
	reproducesFieldDiff bool
	// surveyed has the fields that a running survey has found. They are not compared again.
	surveyed []string
}

// difference is a point at which a twin has left the original.
type difference struct {
	key runner.Key
	run *run
	// at is the index of the call that shows it, or -1 for New. For a snapshot's failure or fields, it is that of
	// Snapshot.
	at int
	// reply is the twin's result, if that differs, and omitted is as in replyDiff.
	reply   *fsm.Result
	omitted []gostate.Change
	fields  []gostate.Change
	// paths has the whole names of the fields that differ, without latent differences.
	paths []string
	// lost names the fields of a raft.FSM that differ after Restore. later has their changes if a call has made them.
	lost         []string
	laterChanges []gostate.Change
	// inVariable is set if fields has package variables that are state.
	inVariable bool
	// isLive is set if a snapshot holds the calls of an overlap, and applying them again does no harm.
	isLive bool
	// restored is the other side of a snapshot directly after Restore, if a reply or a later field differs.
	restored *outcome
	// warning is set if the difference is no violation.
	warning warningKind
	// latent is set if the difference is in that value. suspects has those that differ beside a reply or a property.
	latent   *gostate.Latent
	suspects []gostate.Latent
	// earlierPaths has the paths of the other fields that differed before, each a violation by itself.
	earlierPaths []string
	// keptByLagging is set if latent is between a new instance and a lagging one. shapeless is set if it follows an earlier
	// difference, and so has its shape by chance.
	keptByLagging, followsEarlierDiff bool
	// surveyedFields has the result of a survey.
	surveyedFields []string

	variation variation
	trial     trial
	// failure is "Snapshot" or "Restore" if that has failed, or says how the property has.
	failure, property string
	// unsetField is the field of an unsetWarning.
	unsetField string
	// layoutToo is set if the layout of a container differs, besides fields.
	layoutToo bool
	// listsInMapOrder is set if the order in the reply differs between any two replicas.
	listsInMapOrder bool
}

// endsCheck reports whether d is a violation after which a check need not go on.
func (d *difference) endsCheck() bool { return d.warning == 0 && d.latent == nil }

type warningKind uint8

const (
	layoutWarning warningKind = iota + 1
	variableWarning
	privateWarning // in a reply
	fieldWarning   // after a Restore
	liveWarning
	unsetWarning   // a panic on a field that the server sets
	payloadWarning // a type mismatch, perhaps in a generated payload
)

// Finding is a difference that a Checker has found in a sequence.
type Finding struct {
	*runner.Counterexample
	// Warning is set if it is no violation, even with --fail-on.
	Warning bool
}

// NewChecker returns a checker whose machines run on engine. The caller must close it.
func (p *Program) NewChecker(engine *canister.Engine) (*Checker, error) {
	return p.newCheckerIn(engine, hooks.Settings{})
}

func (p *Program) newCheckerIn(engine *canister.Engine, order hooks.Settings) (_ *Checker, err error) {
	c := &Checker{Program: p, engine: engine, order: order, reinstalled: map[hooks.Settings]*machine{},
		known: map[runner.Key]*trial{}, listsInMapOrder: map[string]bool{}, restoreDiffCounts: map[string]int{},
		probeCounts: map[string]int{}, latentExamples: map[runner.Key]*latentExample{}, latentPaths: map[string][]string{},
		inGetter: map[runner.Key]bool{}}
	if c.original, err = p.install(engine, order); err != nil {
		return nil, err
	}

	layout, err := gostate.ReadProgram(p.app.Wasm)
	if err == nil {
		c.initialState, err = layout.Open(c.original.initial.memory)
	}
	if err == nil {
		c.hasVariables, err = c.initialState.FindVariables()
	}
	if err == nil && len(p.Partial) > 0 {
		err = c.initialState.FindReply()
	}
	if err != nil {
		c.initialState, c.Counts.unreadable = nil, err.Error()
	}
	return c, nil
}

// Runner returns the runner of the original, for a generator of calls.
func (c *Checker) Runner() *runner.Runner { return c.original.Runner }

// Work returns the cost of all checks so far, as package runner counts it.
func (c *Checker) Work() uint64 {
	work := c.original.Work + c.compareWork
	for _, m := range c.reinstalled {
		work += m.Work
	}
	return work
}

func (c *Checker) Close() error {
	errs := []error{c.original.Close()}
	for _, m := range c.reinstalled {
		errs = append(errs, m.Close())
	}
	return errors.Join(errs...)
}

func (c *Checker) ended() bool { return c.Ended != nil && c.Ended() }

// Prepare runs the steps with which most sequences will begin, such as a workload, once and in full.
func (c *Checker) Prepare(base *sequence.Trace) (err error) {
	c.base = base
	c.prepared, err = c.record(c.ownSteps(base.Steps()))
	return err
}

// A search checks only the beginning of a long sequence, since each twin may repeat all of it.
const (
	usualSteps, usualCalls = 150, 300
	deepSteps, deepCalls   = 1500, 10_000
)

// recordSearched runs the part of a search's sequence that is checked.
func (c *Checker) recordSearched(t *sequence.Trace) (*run, error) {
	r, from, start := &run{initial: &c.original.initial}, 0, t
	for start.Len() > c.base.Len() {
		start = start.Before
	}
	if c.base != nil && start == c.base {
		r, from = c.prepared.prefix(len(c.prepared.calls)), c.base.Len()
	}

	maxSteps, maxCalls := usualSteps, usualCalls
	if c.Deep {
		maxSteps, maxCalls = deepSteps, deepCalls
	}
	for t.Len() > from+4*maxSteps {
		t = t.Before
	}
	steps := c.ownSteps(t.Since(from))
	steps = steps[:min(len(steps), maxSteps)]

	// Repetitions share what the other calls leave.
	spare := maxCalls - len(steps)
	for i := range steps {
		steps[i].Times = min(steps[i].Times, 1+spare/2)
		spare -= max(steps[i].Times-1, 0)
	}
	return r, c.extend(r, hooks.Settings{}, slices.Values(steps))
}

// collect calls check, and returns the differences that it has reported and that are wanted.
func (c *Checker) collect(wanted func(runner.Key) bool, check func() error) ([]*difference, error) {
	c.wanted, c.found = wanted, nil
	err := check()
	return c.found, err
}

// findNew is like collect, for the differences that it has not returned before.
func (c *Checker) findNew(check func() error) (findings []Finding, err error) {
	defer c.original.mark()()
	c.searchedSequences++
	c.searching, c.original.Bounded = true, true
	defer func() { c.searching, c.original.Bounded = false, false }()

	found, err := c.collect(func(k runner.Key) bool { return c.known[k] == nil }, check)
	for _, d := range found {
		c.known[d.key] = new(d.trial)
		c.inGetter[d.key] = c.isInGetter(d)
		findings = append(findings, Finding{c.counterexample(d, ""), d.warning != 0})
	}
	return findings, err
}

// isInGetter reports whether d is the reply of a guessed getter, before which at most latent differences have differed.
func (p *Program) isInGetter(d *difference) bool {
	return d.warning == 0 && len(d.earlierPaths) == 0 && p.getterAdvice(d) != nil
}

// EndsSearch reports whether a violation that c has found should end a search. That of a guessed getter does not: it
// often shows statistics, and the user then needs its lines for all checks at once.
func (c *Checker) EndsSearch(f *runner.Counterexample) bool { return !c.inGetter[f.Key] }

func (c *Checker) report(d *difference) {
	if f, failed := c.failureFinding(d); failed && c.accepts(f) {
		return
	}
	if d.endsCheck() && !c.isInGetter(d) {
		c.violations++
	}
	if d.latent != nil && !c.reproducesFieldDiff {
		c.recordLatent(d)
	}
	if c.wanted(d.key) && !slices.ContainsFunc(c.found, func(old *difference) bool { return old.key == d.key }) {
		c.found = append(c.found, d)
	}
}

// violated reports whether the running check has found a violation, after which it need not go on.
func (c *Checker) violated() bool {
	return c.reproducesFieldDiff && len(c.found) > 0 || slices.ContainsFunc(c.found, (*difference).endsCheck)
}

const (
	// shownChanges limits the fields that explain a difference.
	shownChanges = 6
	// maxCompareSteps bounds a comparison, at some hundred thousand entries.
	maxCompareSteps = 20_000_000
	// compareStepWork is the cost of one of those steps, and compareWork that of a comparison beyond them.
	compareStepWork, compareWork = 40, 100_000
)

// compare returns the differences between the fields in two states that should be equal, and notes for the verdict what
// it has skipped or guessed.
func (c *Checker) compare(a, b *outcome, rules gostate.TwinOptions) (gostate.TwinChanges, error) {
	found, err := c.diff(a, b, rules)
	c.lastCompareWork = compareWork + uint64(found.Steps)*compareStepWork
	c.Counts.addComparison(&found)
	c.Counts.localTimes = addNames(c.Counts.localTimes, found.LocalTimes...)
	return found, err
}

// diff returns the differences between the fields in any two states.
func (c *Checker) diff(a, b *outcome, rules gostate.TwinOptions) (found gostate.TwinChanges, err error) {
	rules.Local = c.Local
	rules.NoSignals = c.isFSM
	rules.Skipped = slices.Concat(rules.Skipped, c.surveyed)
	err = c.open(a.memory, b.memory, func(x, y *gostate.State) (err error) {
		found, err = gostate.CompareTwins(x, y, rules, compareOptions)
		return err
	})
	c.compareWork += uint64(found.Steps) * compareStepWork

	for _, f := range found.Fields {
		if f.IsDatabase {
			c.databases = addNames(c.databases, fieldFinding("", f.Name).Subject)
		}
	}
	return found, err
}

// diffAll is like diff, but excuses no local field.
func (c *Checker) diffAll(a, b *outcome) (gostate.TwinChanges, error) {
	return c.diff(a, b, gostate.TwinOptions{WithLocal: true})
}

var compareOptions = gostate.Options{Values: shownChanges, Steps: maxCompareSteps, Familiar: true}

// compareVariables returns the differences between the package variables in two states.
func (c *Checker) compareVariables(a, b *outcome, rules gostate.TwinOptions) (changes []gostate.Change, err error) {
	if !c.hasVariables {
		return nil, nil
	}
	rules.Local = c.Local
	rules.NoSignals = c.isFSM
	if excuses := rules.Excuses; excuses != nil {
		rules.Excuses = func(name string) bool { return excuses(c.variableSubject(name)) }
	}

	err = c.open(a.memory, b.memory, func(x, y *gostate.State) (err error) {
		changes, err = gostate.CompareVariables(x, y, rules, compareOptions)
		return err
	})
	return changes, err
}

// open calls read with two states, unless the module's states cannot be read.
func (c *Checker) open(a, b gostate.Memory, read func(x, y *gostate.State) error) error {
	if c.initialState == nil {
		return nil
	}
	c.compareWork += compareWork

	x, err := c.initialState.Reopen(a)
	if err != nil {
		return err
	}
	y, err := c.initialState.Reopen(b)
	if err != nil {
		return err
	}
	return read(x, y)
}
