package runner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/symbol"
)

// Event is one line in the description of a sequence.
type Event struct {
	// Step is the number of the event's step in the sequence, from 1.
	Step int `json:"step"`
	// Part is set for the events inside a compound step, such as a repeated call or an upgrade.
	Part bool `json:"part,omitempty"`
	// Text is a sentence. It may contain the application's text, with control codes escaped.
	Text string `json:"text"`
	// Arrows draw the event in a sequence diagram.
	Arrows []Arrow `json:"arrows,omitempty"`
	// Prints is what the canisters have printed, and the stacks of their traps.
	Prints []string `json:"prints,omitempty"`
	// Check marks the failed check of a property.
	Check bool `json:"check,omitempty"`
}

// Arrow is a message between two users or canisters. If From and To are equal, it is a local event.
type Arrow struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Label string `json:"label"`
	// Kind is call, reply, fault or note.
	Kind string `json:"kind"`
}

const (
	// keptParts limits the events shown for one compound step, such as a repeated call: only the first keptParts and
	// the last keptParts are kept.
	keptParts = 4
	// maxPrints is the most lines of canister output that one event keeps.
	maxPrints = 40
)

// narrator turns the steps of a runner into events. Its methods do nothing on a nil narrator.
type narrator struct {
	r      *Runner
	events []Event
	// position is the number of the current step, from 1.
	position int
	// first is the index in events of the current step's first event.
	first int
	// inPart is set while the parts of a compound step are applied.
	inPart bool
	// omitted counts the events of the current step that were dropped (see keptParts).
	omitted int
	// prints holds the lines that canisters have printed since the last event.
	prints []string
	// result is the result of the latest call or upgrade.
	result fsm.Result
	// failed holds the event of the last failed check of each property, by CANISTER.METHOD.
	failed map[string]Event
	// printers holds the printer of each Go package, by the name of its canister.
	printers map[string]callprint.Printer
}

func (t *Target) newNarrator() *narrator {
	return &narrator{failed: map[string]Event{}, printers: t.goPrinters()}
}

func (n *narrator) print(id fsm.CanisterID, text string) {
	switch {
	case n.r == nil || len(n.prints) > maxPrints:
	case len(n.prints) == maxPrints:
		n.prints = append(n.prints, n.r.idName(id)+": … and more")
	default:
		n.prints = append(n.prints, n.r.idName(id)+": "+symbol.DemangleStack(text))
	}
}

// silently calls do, also on a nil narrator, and discards what canisters print meanwhile.
func (n *narrator) silently(do func()) {
	if n != nil {
		defer func(prints []string) { n.prints = prints }(n.prints)
	}
	do()
}

// begin starts a step. A compound step gets an event as the heading of its parts.
func (n *narrator) begin(s *sequence.Step) {
	if n == nil {
		return
	}
	n.position, n.first, n.inPart, n.omitted, n.prints = n.position+1, len(n.events), false, 0, nil
	switch {
	case s.Action == sequence.Rest:
		n.emit("no more calls come, and everything comes to rest")
	case s.Action == sequence.Upgrade:
		n.emit(s.Canister + " is upgraded")
	case s.Times > 0:
		s = n.r.sent(s)
		n.emit(fmt.Sprintf("%s calls %s%s, %d times", n.r.UserName(s.Caller),
			n.callText(s.Canister, s.Method, s.Arg), cyclesText(s), s.Times))
	}
}

func (n *narrator) part() {
	if n != nil {
		n.inPart = true
	}
}

// skipped replaces the current step's events with a note that the step, whose text is line, did not apply.
func (n *narrator) skipped(line string) {
	n.events, n.inPart = n.events[:n.first], false
	n.emit("does not apply: " + line)
}

// emit appends an event, which takes the lines that were printed since the last one.
func (n *narrator) emit(text string, arrows ...Arrow) {
	for i := range arrows {
		arrows[i].Label = display.OneLine(arrows[i].Label)
	}
	n.events = append(n.events, Event{Step: n.position, Part: n.inPart, Text: display.OneLine(text), Arrows: arrows,
		Prints: n.prints})
	n.prints = nil

	// In a long step, one event that counts the omitted parts replaces the middle.
	if gap := n.first + 1 + keptParts; len(n.events) > gap+1+keptParts {
		n.events, n.omitted = slices.Delete(n.events, gap+1, gap+2), max(n.omitted, 1)+1
		n.events[gap] = Event{Step: n.position, Part: true, Text: fmt.Sprintf("… %d more", n.omitted)}
	}
}

func (n *narrator) callText(canister, method string, arg []byte) string {
	if p, isGo := n.printers[canister]; isGo {
		return canister + "." + p.Call(method, arg)
	}
	return sequence.MethodText(canister, method) + " " + n.r.valueText(canister, arg)
}

// callLabel is like callText, without the canister.
func (n *narrator) callLabel(canister, method string, arg []byte) string {
	if p, isGo := n.printers[canister]; isGo {
		return p.Call(method, arg)
	}
	return method + " " + n.r.valueText(canister, arg)
}

func (n *narrator) replyText(canister, method string, reply []byte) string {
	if p, isGo := n.printers[canister]; isGo {
		return p.Reply(method, reply)
	}
	return n.r.valueText(canister, reply)
}

// effects describes what a step's executions did, as clauses to append to a sentence, such as "calls bank.pay () and
// traps". A reply's value is included only if the parameter replies is true.
func (n *narrator) effects(s *sequence.Step, executions []fsm.Execution, replies bool) string {
	var clauses []string
	for i := range executions {
		x := &executions[i]
		if x.Entry == canister.EntryCleanup {
			clauses = append(clauses, "runs its cleanup")
		}
		for _, call := range x.Outcome.Calls[:min(len(x.Outcome.Calls), 3)] {
			clauses = append(clauses, "calls "+n.callText(n.r.nameOf(call.Callee), call.Method, call.Arg))
		}
		if more := len(x.Outcome.Calls) - 3; more > 0 {
			clauses = append(clauses, fmt.Sprintf("makes %d more calls", more))
		}
		if s.Full > 0 && i == 0 {
			clauses = append(clauses, "cannot send a call, as the queue is full")
		}

		switch o := &x.Outcome; {
		case o.Text == fsm.InjectedTrap:
			clauses = append(clauses, "traps (injected)")
		case o.Status == canister.Trapped:
			clauses = append(clauses, "traps: "+display.Shortened(o.Text))
		case o.Status == canister.OutOfFuel:
			clauses = append(clauses, "runs out of fuel")
		case o.Status == canister.Rejected:
			clauses = append(clauses, "rejects: "+display.Shortened(rejects.Brief(o.Text)))
		case o.Status == canister.Replied && replies && len(o.Reply) > 0 && string(o.Reply) != appproperty.Arg:
			clauses = append(clauses, "replies "+n.replyText(n.r.idName(x.Canister), s.Method, o.Reply))
		}
	}
	return strings.Join(clauses, " and ")
}

// prefixIfAny returns joint followed by text, or "" if text is empty.
func prefixIfAny(joint, text string) string {
	if text == "" {
		return ""
	}
	return joint + text
}

// answer returns the diagram arrow for a canister's result: a reply, or a fault if it did not reply.
func (n *narrator) answer(from, to, method string, r *fsm.Result) Arrow {
	if r.Status == fsm.StatusReplied {
		return Arrow{from, to, n.replyText(from, method, r.Reply), "reply"}
	}
	return Arrow{from, to, r.Status.String(), "fault"}
}

// called describes a user's call.
func (n *narrator) called(s *sequence.Step, result *fsm.StepResult) {
	if n == nil {
		return
	}
	s = n.r.sent(s)
	user, r := n.r.UserName(s.Caller), &result.Result
	n.result = *r

	effects := n.effects(s, result.Executions, true)
	// There are no executions to describe for a query or a refused call, so use the result.
	if len(result.Executions) == 0 {
		if effects = "replies " + n.replyText(s.Canister, s.Method, r.Reply); r.Status != fsm.StatusReplied {
			effects = "ends as " + r.Status.String() + ": " + display.Shortened(r.Text)
		}
	}

	arrows := []Arrow{{user, s.Canister, n.callLabel(s.Canister, s.Method, s.Arg), "call"}}
	if r.Status != fsm.StatusPending {
		arrows = append(arrows, n.answer(s.Canister, user, s.Method, r))
	}
	n.emit(user+" calls "+n.callText(s.Canister, s.Method, s.Arg)+cyclesText(s)+prefixIfAny(", which ", effects),
		arrows...)
}

func (n *narrator) notAccepted(s *sequence.Step) {
	if n != nil {
		n.called(s, &fsm.StepResult{Result: fsm.Result{Status: fsm.StatusRefused, Text: textNotAccepted}})
	}
}

// delivery describes what a step did to an inter-canister call.
type delivery struct {
	Flight
	// before is the status of the call before the step.
	before fsm.CallStatus
	// after is the status of the call after the step.
	after  fsm.CallStatus
	result fsm.StepResult
}

// delivered describes a step that runs, returns, drops, rejects or times out an inter-canister call.
func (n *narrator) delivered(s *sequence.Step, d delivery) {
	if n == nil {
		return
	}

	caller, name := n.r.idName(d.Key.From), sequence.MethodText(d.Canister, d.method)
	effects := n.effects(s, d.result.Executions, true)
	if x := d.result.Executions; len(x) > 0 && d.oneWay.ignores(&x[0]) {
		effects = "ignores the response to its one-way call"
	}

	var text string
	var arrow Arrow
	switch response := &d.before.Response; s.Action {
	case sequence.Run:
		text = n.callText(d.Canister, d.method, d.arg) + " runs"
		if s.Answer > 0 {
			text += fmt.Sprintf(" with answer %d", s.Answer+1)
		}
		if !d.before.Waiting {
			text += " after its timeout"
		}
		if r := &d.after.Response; len(d.result.Executions) == 0 && r.Status == fsm.StatusRejected {
			text = name + " is rejected: " + display.Shortened(rejects.Brief(r.Text))
		}
		text, effects = text+prefixIfAny(" and ", effects), ""
		arrow = Arrow{caller, d.Canister, n.callLabel(d.Canister, d.method, d.arg), "call"}
	case sequence.Return:
		text = name + " returns " + n.replyText(d.Canister, d.method, response.Reply)
		arrow = n.answer(d.Canister, caller, d.method, response)
		if response.Status != fsm.StatusReplied {
			text = name + " returns a reject: " + display.Shortened(rejects.Brief(response.Text))
		}
	case sequence.Drop:
		text = "the request " + name + " is dropped and never runs"
		arrow = Arrow{caller, d.Canister, d.method + " is dropped", "fault"}
	case sequence.Reject:
		text = name + " is rejected: the queue is full"
		arrow = Arrow{d.Canister, caller, d.method + " is rejected", "fault"}
	default:
		text, arrow = name+" times out after it has run", Arrow{d.Canister, caller, d.method + " times out", "fault"}
		if d.before.Requested {
			text = name + " times out before it has run"
		}
	}

	// The step may also complete the user's call that has led to this one.
	arrows := []Arrow{arrow}
	if s.Trap {
		arrows = append(arrows, Arrow{caller, caller, "the callback traps", "fault"})
	}
	for i := range d.result.Completed {
		if r := &d.result.Completed[i].Result; d.user != "" && r.Fuel > 0 {
			arrows = append(arrows, n.answer(caller, d.user, "", r))
		}
	}
	n.emit(text+prefixIfAny("; "+caller+" then ", effects), arrows...)
}

func (n *narrator) ranTask(s *sequence.Step, result *fsm.StepResult) {
	if n != nil {
		task := s.Action.String()
		n.emit("the "+task+" of "+s.Canister+" runs"+prefixIfAny(" and ", n.effects(s, result.Executions, false)),
			Arrow{s.Canister, s.Canister, task, "note"})
	}
}

func (n *narrator) waited(s *sequence.Step) {
	if n == nil {
		return
	}
	text := time.Duration(s.Number).String()
	if day := int64(24 * time.Hour); s.Number > day && s.Number%day == 0 {
		text = fmt.Sprintf("%d days", s.Number/day)
	}
	n.emit("time jumps by " + text)
}

func (n *narrator) stoppedOrStarted(s *sequence.Step) {
	if n == nil {
		return
	}
	text := " is started"
	if s.Action == sequence.Stop {
		text = " is told to stop"
	}
	n.emit(s.Canister+text, Arrow{s.Canister, s.Canister, s.Action.String(), "note"})
}

func (n *narrator) upgraded(a *App, r *fsm.Result) {
	if n == nil {
		return
	}
	n.result = *r
	arrow, text := Arrow{a.Name, a.Name, "upgrade", "note"}, a.Name+" is upgraded"
	if a.First != a.Last {
		text += " to the new release"
	}
	if r.Status != fsm.StatusReplied {
		arrow.Kind = "fault"
		text = "the upgrade of " + a.Name + " ends as " + r.Status.String() + ": " + display.Shortened(r.Text)
	}
	// If no outstanding call had to finish first, show the upgrade as one event instead of a step with parts.
	if n.inPart = len(n.events) > n.first+1; !n.inPart {
		n.events = n.events[:n.first]
	}
	n.emit(text, arrow)
}

// checked is called after each check of a property. If the property failed, it keeps an event with the reason and with
// what the query printed.
func (n *narrator) checked(p *Method, v appproperty.Verdict, reason string) {
	if n == nil {
		return
	}
	if v == appproperty.Fails {
		name := n.printers[p.Canister].MethodName(p.Export)
		n.failed[p.String()] = Event{Text: display.OneLine(p.Canister + "." + name + " " + reason), Prints: n.prints,
			Check: true, Arrows: []Arrow{{p.Canister, p.Canister, name, "fault"}}}
	}
	n.prints = nil
}

// end returns all events. If f is the failure of a property, it appends the event of the failed check.
func (n *narrator) end(f *Counterexample) []Event {
	if f != nil && n.failed[f.subject.String()].Check {
		check := n.failed[f.subject.String()]
		check.Step = n.position
		return append(n.events, check)
	}
	return n.events
}

func cyclesText(s *sequence.Step) string {
	if s.Cycles == 0 {
		return ""
	}
	return " with " + display.Count(s.Cycles, "cycle")
}
