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

// Checker compares instances of one program that have received the same calls. Its two checks are Nondeterminism and
// Snapshots. It owns the machines on which they run, and remembers which differences it has found.
type Checker struct {
	*Program
	// Counts describes what the checks have compared so far.
	Counts Counts
	// Ended, unless it is nil, is asked before each twin whether to give up.
	Ended func() bool
	// Deep makes the next checks run much more of a long sequence: up to deepSteps in place of usualSteps.
	Deep bool
	// RecordedLogs is the number of logs in a recording while Judge is given one of them, and otherwise 0. Those logs
	// share a budget of snapshots (recorded.go).
	RecordedLogs int
	// OnFieldDiff, unless it is nil, receives a field difference before shrinking, whenever a field differs in a new
	// check or shape.
	OnFieldDiff func(*runner.Failure)

	engine *canister.Engine
	// original runs each sequence first. Restored sides and most twins run on it too, from saved states.
	original *machine
	// order holds the original's settings up to a snapshot. It is zero unless a replay tries another map order
	// (orders.go).
	order hooks.Settings
	// reinstalled holds the machines of twins whose initialization differs, by the settings of that initialization.
	reinstalled map[hooks.Settings]*machine
	// initialState is the original's state after New, from which all other states are opened. It is nil if the module's
	// fields cannot be read.
	initialState *gostate.State
	// hasVariables is set if the module has package variables that can be compared.
	hasVariables bool
	// compareWork is the work of all comparisons of states so far.
	compareWork uint64
	// lastCompareWork is the work of the latest call of compare.
	lastCompareWork uint64

	// wanted reports whether the running check looks for the difference with a key.
	wanted func(runner.Key) bool
	// found holds the wanted differences of the running check, one for each key.
	found []*difference
	// violations counts the reported violations, wanted or not, except those for which isInGetter holds.
	violations uint64
	// known maps the key of each difference that has been returned or recorded to the trial that has shown it. The
	// trial is zero for nondeterminism.
	known map[runner.Key]*trial
	// base holds the steps with which the search's sequences begin.
	base *sequence.Trace
	// prepared is the run of base.
	prepared *run
	// searching is set while a sequence of a search is checked. The checks then take shortcuts that a replay does not.
	searching bool
	// isQuick is set during QuickNondeterminism.
	isQuick bool
	// searchedSequences counts the sequences that a search has had checked.
	searchedSequences uint64
	// listsInMapOrder is true for each method whose replies list their elements in map order.
	listsInMapOrder map[string]bool
	// restoreReadsClock is set once a Restore has read the clock, or set a timer.
	restoreReadsClock bool
	// restoredReadsZone is set once a Restore, or a call after it, has read the local time zone.
	restoredReadsZone bool
	// restoreDiffCounts counts for each field how often it has differed after a Restore.
	restoreDiffCounts map[string]int
	// probeCounts counts the differences of each value that could have got a probe (see isProbeDue).
	probeCounts map[string]int

	// latentExamples holds the shortest example of each latent difference, by its key.
	latentExamples map[runner.Key]*latentExample
	// carriedFields lists the fields in which a probe has shown that snapshots carry a difference (latent.go).
	carriedFields []string
	// latentPaths maps the declaration of a field, such as "User.name", to the paths at which it has had a latent
	// difference, such as "users.name".
	latentPaths map[string][]string
	// databases lists the subjects of findings that stand for a whole database.
	databases []string
	// inGetter holds the result of isInGetter for the keys that a check has returned.
	inGetter map[runner.Key]bool
	// pendingLatentTraces holds the sequences that were the first to show a latent difference, until saveAfterLatent
	// has tried a snapshot of them.
	pendingLatentTraces []*sequence.Trace
	// reproducesFieldDiff is set while a field difference is shrunk or confirmed. A check then needs no probes, and
	// ends at its first example.
	reproducesFieldDiff bool
	// surveyed lists the fields that the running survey has found. Comparisons skip them.
	surveyed []string
}

// difference is a point at which a twin or a restored side has diverged from the original.
type difference struct {
	// key identifies the defect. Shrinking preserves it.
	key runner.Key
	// run holds the original's calls, at least up to the index at.
	run *run
	// at is the index of the call that shows the difference, or -1 for New. It is the index of Snapshot if Snapshot or
	// Restore fails, or if fields differ directly after them.
	at int
	// reply is the other instance's result if it differs, or the result of the call that has failed. Otherwise it is
	// nil.
	reply *fsm.Result
	// omitted holds the differences between the replies that their messages omit (see replyDiff).
	omitted []gostate.Change
	// fields holds the differing values that the story shows.
	fields []gostate.Change
	// paths lists the full names of the differing fields, such as "users[].name", without latent differences.
	paths []string
	// lost lists the differing fields of a raft.FSM that a sentence about a snapshot names, each as its topField.
	lost []string
	// laterChanges holds the values that differ only after calls that followed Restore.
	laterChanges []gostate.Change
	// inVariable is set if fields holds package variables that count as state (variables.go).
	inVariable bool
	// isLive is set if the snapshot already contains the effects of its overlap, and applying those calls again does no
	// harm.
	isLive bool
	// restored is the restored side's outcome directly after Restore. It is set if a reply or a later field differs.
	restored *outcome
	// warning is 0 unless the difference is only a warning.
	warning warningKind
	// latent is nil unless the difference is a latent one.
	latent *gostate.Latent
	// suspects holds the latent differences that existed when a reply, a property or a later field differed, and that
	// may be the cause.
	suspects []gostate.Latent
	// earlierPaths lists the other fields that differed before. Each of them is a violation by itself.
	earlierPaths []string
	// keptByLagging is set if latent is a difference between a new and a lagging instance that have restored the same
	// snapshot.
	keptByLagging bool
	// followsEarlierDiff is set if the sides differed already before latent arose. Its shape is then accidental.
	followsEarlierDiff bool
	// surveyedFields lists all fields that differ in the sequence before shrinking (survey.go).
	surveyedFields []string

	// variation is that of the twin, for nondeterminism.
	variation variation
	// trial is the trial that shows a difference after a snapshot.
	trial trial
	// failure says what has failed: "Snapshot", "Restore", snapshotMutated, failedBeforePersist, failedAfterRestore, or
	// a sentence about a property. It is "" if only replies or fields differ.
	failure string
	// property is the exported name of the property that has failed, or "".
	property string
	// unsetField is the path of the nil field in an unsetWarning.
	unsetField string
	// layoutToo is set if, besides fields, the internal layout of a container differs, such as the shape of a tree.
	layoutToo bool
	// listsInMapOrder is set if the order within the reply differs between any two replicas.
	listsInMapOrder bool
}

// endsCheck reports whether d is a violation after which a check need not go on.
func (d *difference) endsCheck() bool { return d.warning == 0 && d.latent == nil }

// warningKind says why a difference is only a warning.
type warningKind uint8

const (
	// layoutWarning is a container with equal elements in another internal layout.
	layoutWarning warningKind = iota + 1
	// variableWarning is a differing package variable that does not count as state.
	variableWarning
	// privateWarning is a difference in a field of a reply that clients do not receive.
	privateWarning
	// fieldWarning is a field or package variable that differs after Restore, where no reply has shown that.
	fieldWarning
	// liveWarning is a snapshot that contains its overlap, and whose Persist may hold a lock (persist.go).
	liveWarning
	// unsetWarning is a panic on a nil field that the server around the machine would have set.
	unsetWarning
	// payloadWarning is a type mismatch that may come from a generated payload.
	payloadWarning
)

// Finding is a difference that a Checker has found in a sequence.
type Finding struct {
	*runner.Counterexample
	// Warning is set if the difference is no violation, even with --fail-on.
	Warning bool
}

// NewChecker returns a checker whose machines run on engine. The caller must close it.
func (p *Program) NewChecker(engine *canister.Engine) (*Checker, error) {
	return p.newCheckerIn(engine, hooks.Settings{})
}

// newCheckerIn is like NewChecker, and installs the original with the given map order.
func (p *Program) newCheckerIn(engine *canister.Engine, order hooks.Settings) (_ *Checker, err error) {
	c := &Checker{Program: p, engine: engine, order: order, reinstalled: map[hooks.Settings]*machine{},
		known: map[runner.Key]*trial{}, listsInMapOrder: map[string]bool{}, restoreDiffCounts: map[string]int{},
		probeCounts: map[string]int{}, latentExamples: map[runner.Key]*latentExample{},
		latentPaths: map[string][]string{}, inGetter: map[runner.Key]bool{}}
	if c.original, err = p.install(engine, order); err != nil {
		return nil, err
	}

	// A state that cannot be read is no error. Replies are still compared, and the verdict gives the reason.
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

// Close closes all machines of the checker.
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
	// usualSteps limits the checked steps of a sequence.
	usualSteps = 150
	// usualCalls limits the calls in those steps, including repetitions.
	usualCalls = 300
	// deepSteps replaces usualSteps if Checker.Deep is set.
	deepSteps = 1500
	// deepCalls replaces usualCalls if Checker.Deep is set.
	deepCalls = 10_000
)

// recordSearched runs the part of a search's sequence that is checked.
func (c *Checker) recordSearched(t *sequence.Trace) (*run, error) {
	// A sequence that begins with the prepared steps reuses their run, and the limits apply only to the rest.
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

	// Repeated calls share the rest of the budget. Each gets at most half of what is left.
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

// findNew runs check as a part of a search, and returns the differences whose keys are not known yet.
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

// isInGetter reports whether d is a violation in the reply of a guessed getter, and no field has differed before it
// except latently. A getter is guessed if the build, and no directive, has made it a query.
func (p *Program) isInGetter(d *difference) bool {
	return d.warning == 0 && len(d.earlierPaths) == 0 && p.getterAdvice(d) != nil
}

// EndsSearch reports whether a violation that c has found should end a search. A violation in a guessed getter does
// not: such a getter often shows statistics, and the user then needs its directives for all checks at once.
func (c *Checker) EndsSearch(f *runner.Counterexample) bool { return !c.inGetter[f.Key] }

// report adds d to c.found if its key is wanted and new in the running check. It ignores a failure that a directive
// accepts.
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
	return (c.reproducesFieldDiff && len(c.found) > 0) || slices.ContainsFunc(c.found, (*difference).endsCheck)
}

const (
	// shownChanges limits the fields that explain a difference.
	shownChanges = 6
	// maxCompareSteps limits the steps of one comparison, which is enough for some hundred thousand entries.
	maxCompareSteps = 20_000_000
	// compareStepWork is the work of one step of a comparison.
	compareStepWork = 40
	// compareWork is the fixed work of a comparison, in addition to its steps.
	compareWork = 100_000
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

	// No directive is offered for a whole database, so addFindings must know which subjects are databases.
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
