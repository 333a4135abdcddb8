package runner

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Key identifies a failure: two failures with the same key count as the same bug. Shrinking preserves the key.
type Key struct {
	Problem sequence.Problem
	// group is the canister's name, or stands for all created canisters with its module (see Runner.groupOf).
	group string
	// detail is the property's name, or the place and kind of a warning.
	detail string
}

// Counterexample is a violation or a warning, with the sequence that triggers it.
type Counterexample struct {
	Key
	// canister is the member of the group that failed. It may be "" for a configured canister.
	canister string
	// subject names what has failed, such as "app.invariant_ok".
	subject wording.Text
	// reason continues the sentence that subject begins, such as "is false".
	reason wording.Text
	// Trace holds the steps up to the failure.
	Trace *sequence.Trace
	// Fuel is the fuel used by the execution that failed. It is 0 for a violated property or a memory leak.
	Fuel uint64
	// OfGivenEntries is set if the failure needs no generated entry, though shrinking may have changed the given ones.
	OfGivenEntries bool
	// FollowsGeneratedNil is set for a nil dereference that is no defect only because an argument had a generated nil
	// pointer.
	FollowsGeneratedNil bool
	// followsGivenNil is set for a nil dereference that is a defect, and follows a nil pointer that the user has given.
	followsGivenNil bool
	// isDefect is set if the failure is a violation although its problem is a warning (defects.go).
	isDefect bool

	// findings becomes Failure.Findings.
	findings []accept.Finding
	// cause becomes Failure.Cause.
	cause string
}

func (f *Counterexample) canisterName() string { return cmp.Or(f.canister, f.group) }

func (f *Counterexample) Error() string { return f.text().String() }

func (f *Counterexample) text() wording.Text { return wording.Format("%s %s", f.subject, f.reason) }

// judge holds the runner's state for checking properties.
type judge struct {
	// Wanted reports whether a failure ends the sequence.
	Wanted func(*Counterexample) bool
	// Warn receives the failures that are not wanted. It may be nil.
	Warn func(*Counterexample)
	// focus is the key of the one failure that matters, or nil. Other invariants are then not queried.
	focus *Key

	// changed lists the canisters whose state may have changed since their invariants were last checked.
	changed []fsm.CanisterID
	// changedAll is set if the invariants of all canisters must be checked, as after a wait.
	changedAll bool
	// found is the failure that ends the sequence at the current step, or nil.
	found *Counterexample
	// warned holds the step's other failures. Warn gets them when the step is over and its trace is known.
	warned []*Counterexample
	// inSlowState is set if the current step ends the sequence because a property is too slow (see slow.go).
	inSlowState bool
	// bypasses lists the slow properties that the current sequence goes on without (see slow.go).
	bypasses []bypass
}

// report records a failure in the current step.
func (j *judge) report(f *Counterexample) {
	switch {
	case !j.Wanted(f):
		same := func(other *Counterexample) bool { return other.Key == f.Key }
		if j.Warn != nil && !slices.ContainsFunc(j.warned, same) {
			j.warned = append(j.warned, f)
		}
	case j.found == nil:
		j.found = f
	}
}

// verdict returns the failure that ends the sequence, errSlowState, or nil.
func (j *judge) verdict() error {
	switch {
	case j.found != nil:
		return j.found
	case j.inSlowState:
		return errSlowState
	}
	return nil
}

// tookEffect reports whether a step that has returned err belongs in the trace.
func tookEffect(err error) bool {
	_, failed := err.(*Counterexample)
	return err == nil || failed || err == errSlowState
}

// conclude finishes a step that returned err. It attaches the sequence so far to the step's failures, passes the
// warnings to r.Warn, and returns the error for the runner's user.
func (r *Runner) conclude(err error) error {
	if f, failed := err.(*Counterexample); failed {
		f.Trace = r.Trace
	}
	for _, w := range r.warned {
		w.Trace = r.Trace
		if tookEffect(err) {
			r.Warn(w)
		}
	}

	r.found, r.warned = nil, r.warned[:0]
	r.inSlowState = false
	if err == errSlowState {
		return ErrCutShort
	}
	return err
}

// Begin restores the initial state and checks its invariants.
func (r *Runner) Begin() error {
	if err := r.Restore(&r.First); err != nil {
		return err
	}
	r.changedAll = true
	return r.conclude(r.checkInvariants())
}

// checkInvariants queries those invariants of running canisters whose result may have changed. It returns the failure
// that ends the sequence, or nil.
func (r *Runner) checkInvariants() error {
	changed, all := r.changed, r.changedAll
	r.changed, r.changedAll = changed[:0], false

	for i := range r.Canisters {
		c := &r.Canisters[i]
		release := r.ReleaseOf(c)
		if release == nil || c.Life != fsm.Running {
			continue
		}
		own := all || slices.Contains(changed, c.ID)
		for _, p := range release.invariants {
			// A composite query can read other canisters, so a change in any of them counts.
			mayDiffer := own || len(changed) > 0 && isComposite(c, p)
			if !mayDiffer {
				continue
			}
			f, err := r.check(p, sequence.ProblemInvariant)
			if err != nil {
				return err
			}
			if f != nil {
				r.report(f)
			}
		}
	}
	return r.verdict()
}

func isComposite(c *fsm.ExploredCanister, m *Method) bool {
	kind, _ := c.Module.Program.Method(m.Name)
	return kind == program.CompositeQuery
}

// mayCallStopped reports whether m is a composite query and some canister, which it may call, is not running.
func (r *Runner) mayCallStopped(m *Method) bool {
	return isComposite(r.Named(m.Canister), m) && slices.ContainsFunc(r.Canisters, notRunning)
}

// checkAtRest returns the failures of the at_rest_* properties. It queries all of them even if r.focus is set, because
// any failure makes Runner.rest run the timers again.
func (r *Runner) checkAtRest() (failed []*Counterexample, err error) {
	for i := range r.Canisters {
		release := r.ReleaseOf(&r.Canisters[i])
		for j := 0; release != nil && j < len(release.atRest); j++ {
			f, err := r.check(release.atRest[j], sequence.ProblemAtRest)
			if err != nil {
				return nil, err
			}
			if f != nil {
				failed = append(failed, f)
			}
		}
	}
	return failed, nil
}

var propertyArg = []byte(appproperty.Arg)

// check queries the property p, and returns a failure if it is violated. A nil failure does not mean that it holds: the
// query may have been skipped, or have had no usable answer, which is counted in Counts.Unknown.
func (r *Runner) check(p *Method, problem sequence.Problem) (*Counterexample, error) {
	k, count := Key{problem, p.Canister, p.Name}, &r.Stats.Centers[p.Center]
	query := fsm.Query{Canister: p.Canister, Method: p.Name, Arg: propertyArg, Caller: r.Owner()}
	if r.focus != nil && *r.focus == slowKey(p) {
		return nil, r.checkSpeed(p, query)
	}
	if r.focus != nil && *r.focus != k && problem != sequence.ProblemAtRest {
		return nil, nil
	}

	if r.bypassed(p) {
		return nil, nil
	}

	// A property that is too slow in many states would otherwise take all of the search's time.
	if count.unanswered && count.oftenSlow() && r.Paused(p.Center) {
		count.Unknown++
		return nil, nil
	}

	result, err := r.runQuery(p, query)
	if err != nil && !errors.Is(err, ErrCutShort) {
		return nil, err
	}
	verdict, reason := appproperty.Judge(result)
	if err != nil || result.Status == fsm.StatusOutOfFuel {
		r.noteSlowState(p)
	}

	if verdict == appproperty.Fails && r.mayCallStopped(p) {
		// The query may have failed because it called a stopped canister. An invariant is checked again when that
		// canister starts, like the invariants of the stopped canister itself, so this check does not count.
		r.narrator.checked(p, appproperty.Unknown, "")
		count.unanswered = true
		if problem == sequence.ProblemAtRest {
			count.Unknown++
		}
		return nil, nil
	}

	// A panic on a field that only the server would have set says nothing about the property.
	if field := r.UnsetField(p.Canister, &result); field != "" {
		verdict = appproperty.Unknown
		count.unsetField = field
	}

	r.narrator.checked(p, verdict, reason)
	count.unanswered = verdict == appproperty.Unknown
	if count.unanswered {
		count.Unknown++
		return nil, nil
	}
	count.Calls++
	if verdict == appproperty.Holds {
		count.Succeeded++
		return nil, nil
	}
	return r.propertyFailure(p, k, reason), nil
}

// propertyFailure returns the failure of the property p, or nil if a directive accepts it.
func (r *Runner) propertyFailure(p *Method, k Key, reason string) *Counterexample {
	f := &Counterexample{Key: k, subject: wording.Method(p.String()), reason: wording.Reason(reason)}
	if a := r.App(p.Canister); a != nil && a.FSM != nil {
		f.findings = []accept.Finding{accept.In(accept.Property, a.names.Method(p.Export))}
		if a.Accepted.Accepts(f.findings[0]) {
			return nil
		}
	}
	return f
}

// reportEndless warns about inter-canister calls that never end: calls that are still outstanding after the runner has
// tried to complete them all.
func (r *Runner) reportEndless() error {
	f := &r.Flights[0]
	caller := r.idName(f.Key.From)
	r.report(&Counterexample{Key: Key{sequence.ProblemCalls, r.groupOf(caller), ""}, canister: caller,
		subject: wording.Verbatim("the calls of " + caller), Fuel: MaxDrain * StepWork,
		reason: wording.Format("do not end: the last is %s",
			wording.Method(sequence.MethodText(f.Canister, f.method)))})
	return r.verdict()
}

func notRunning(c fsm.ExploredCanister) bool { return c.Life != fsm.Running }

// observe notes which canister an execution has changed, counts its reply, and warns if it trapped or used much fuel.
// from is the call or task that caused the execution.
func (r *Runner) observe(x *fsm.Execution, from *Flight) {
	o := &x.Outcome
	if o.Status.Committed() {
		r.changed = append(r.changed, x.Canister)
	}

	// An injected trap, and that of a callback that a one-way call lacks, are not the program's fault.
	i := slices.IndexFunc(r.Canisters, func(c fsm.ExploredCanister) bool { return c.ID == x.Canister })
	if i < 0 || o.Text == fsm.InjectedTrap || from.oneWay.ignores(x) {
		return
	}
	c := &r.Canisters[i]

	// A successful reply to another canister shows that the method can succeed.
	if release := r.ReleaseOf(c); from.Key.From != 0 && o.Status == canister.Replied && release != nil {
		m := release.ByName[x.Method]
		if m != nil && callresult.Of(fsm.StatusReplied.String(), o.Reply, nil) == callresult.Succeeded {
			r.Stats.Centers[m.Center].Served++
		}
	}

	if o.Status == canister.Trapped && r.excusesPanic(from.update, from.message) {
		r.Stats.Centers[from.center].excusedPanics++
		return
	}
	if o.Status == canister.Trapped && r.acceptsTrap(from.update, from.message, o.Text) {
		return
	}

	if o.Status == canister.Trapped && from.update != nil {
		count := &r.Stats.Centers[from.center]
		count.reportedPanics++
		if count.unsetField == "" {
			count.unsetField = r.UnsetField(c.Name, &fsm.Result{Status: fsm.StatusTrapped, Text: o.Text})
		}
	}

	if o.Status == canister.Trapped || o.Fuel > c.Fuel/2 {
		at := site{text: entryPointText(c.Name, x, from.Canister+"."+from.method),
			key: entryPointText(r.groupOf(c.Name), x, r.groupOf(from.Canister)+"."+from.method)}
		r.observeEnd(c, at, executionEnd{trapped: o.Status == canister.Trapped, fuel: o.Fuel, text: o.Text,
			method: from.update, message: from.message})
	}
}

// oneWay records which callbacks a call lacks. The system API has no one-way calls, so toolchains pass -1 as the
// callback's index. The response then traps, by design and without an effect.
type oneWay struct{ reply, reject bool }

func oneWayOf(call *canister.Call) oneWay {
	absent := func(c canister.Callback) bool { return c.Func == math.MaxUint32 || c.Func == math.MaxUint64 }
	return oneWay{reply: absent(call.OnReply), reject: absent(call.OnReject)}
}

// ignores reports whether x is the execution of a callback that the call lacks.
func (w oneWay) ignores(x *fsm.Execution) bool {
	return w.reply && x.Entry == canister.EntryReply || w.reject && x.Entry == canister.EntryReject
}

// entryPointText describes the entry point that an execution ran, for messages: "app.transfer", or "the timer of app".
// callee is the method whose response a callback handles.
func entryPointText(name string, x *fsm.Execution, callee string) string {
	switch x.Entry {
	case canister.EntryUpdate:
		return name + "." + x.Method
	case canister.EntryTimer:
		return "the timer of " + name
	case canister.EntryHeartbeat:
		return "the heartbeat of " + name
	case canister.EntryLowMemory:
		return "the low-memory hook of " + name
	case canister.EntryCleanup:
		return "the cleanup of " + name + " for " + callee
	}
	return "the callback of " + name + " for " + callee
}

// site identifies an entry point at which a warning has occurred.
type site struct {
	// text is the result of entryPointText, for messages.
	text string
	// key is like text, but is the same for all canisters of a group (see Runner.groupOf).
	key string
}

// executionEnd holds the parts of an execution's outcome that can cause warnings.
type executionEnd struct {
	trapped bool
	fuel    uint64
	// text is the text of the trap.
	text string
	// method is the method of a user's call, or nil for any other execution.
	method *Method
	// message is the argument of that call.
	message []byte
}

// observeEnd warns of a trap, or of an execution that has used more than half of its fuel.
func (r *Runner) observeEnd(c *fsm.ExploredCanister, at site, e executionEnd) {
	if e.trapped {
		r.observeTrap(c, at, e)
	}
	if e.fuel > c.Fuel/2 {
		f := &Counterexample{Key: Key{sequence.ProblemFuel, r.groupOf(c.Name), at.key}, canister: c.Name,
			subject: wording.Titled(at.text), reason: wording.Words("runs out of fuel"), Fuel: e.fuel}
		if e.fuel < c.Fuel {
			f.reason = wording.Format("uses %d of its %d units of fuel", e.fuel, c.Fuel)
		}
		r.report(f)
	}
}

// observeTrap reports a trap, unless a directive accepts it. Traps at one site whose texts differ only in numbers and
// strings have the same key.
func (r *Runner) observeTrap(c *fsm.ExploredCanister, at site, e executionEnd) {
	f := r.marshalFailure(c, at, e)
	if f == nil {
		key := Key{sequence.ProblemTrap, r.groupOf(c.Name), at.key + ": " + r.Stats.Masked(e.text)}
		f = &Counterexample{Key: key, canister: c.Name, subject: wording.Titled(at.text),
			reason: trapReason("traps: ", e.text), Fuel: e.fuel}
		r.nameTrap(f, e.method, e.text)
	}

	if isAccepted := r.judgeTrap(f, e); !isAccepted {
		r.report(f)
	}
}

// trapReason returns the words, followed by the text of a trap.
func trapReason(words, trap string) wording.Text {
	return wording.Concat(wording.Words(words), wording.Outcome(fsm.StatusTrapped.String(), trap))
}

// Focus makes the failure with the key k the only one that matters. It ends the sequence, no other is reported, and
// an upgrade may use its full fuel.
func (r *Runner) Focus(k Key) {
	r.focus = &k
	r.Warn = nil
	r.Wanted = func(f *Counterexample) bool { return f.Key == k }
	r.RetryFullFuel = true
	r.AllowFullFuel()
}
