package clustertest

import (
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/trace"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// bubbleStart is the time at which the clock of a testing/synctest bubble starts.
var bubbleStart = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// judge checks calls in the order of the log, up to the first failure. Its memory is bounded.
type judge struct {
	programs  *programs
	newModel  func() any // nil without a model
	model     *model
	installed versions
	origin    time.Time // of the times in the list of calls

	failure *failure
	judged  uint64 // replies that the model has accepted
	// recent has the entries to list.
	recent trace.Tail[shownEntry]
}

type shownEntry struct {
	*entry
	method *method
}

func newJudge(ps *programs, model func() any) *judge {
	return &judge{programs: ps, newModel: model, installed: versions{}, origin: bubbleStart}
}

func (j *judge) hasModel() bool { return j.newModel != nil }

// consume judges entries. The model runs on a goroutine of its own, since it may end it, as with t.Fatal.
func (j *judge) consume(entries iter.Seq[*entry]) {
	if j.failure != nil {
		return
	}

	done := make(chan struct{})
	go func() {
		defer close(done)
		j.checkAll(entries)
	}()
	<-done
}

// checkAll checks entries up to the first failure. A model that panics or ends the goroutine is a failure too.
func (j *judge) checkAll(entries iter.Seq[*entry]) {
	finished := false
	defer func() {
		switch p := recover().(type) {
		case nil:
			if !finished {
				j.undecided(errors.New("the model has ended its goroutine"))
			}
		case unjudged:
			j.undecided(p)
		default:
			j.failure = &failure{Check: checkModel, Key: "panic", Text: "the model: " + describePanic(p)}
		}
	}()

	for e := range entries {
		j.check(e)
		if j.failure != nil {
			break
		}
	}
	finished = true
}

func (j *judge) undecided(err error) {
	j.failure = &failure{Check: checkModel, Undecided: true}
	j.failure.withText(wording.Format("the model cannot judge the test: %v", err))
}

func (j *judge) show(e *entry, m *method) { j.recent.Add(shownEntry{e, m}, e.size()) }

func (j *judge) check(e *entry) {
	switch {
	case e.calling != "":
		j.undecided(fmt.Errorf("program %s takes part in calls between programs, and the log does not say when those "+
			"take effect. Test it without a model: with properties, and with assertions in the clients", e.calling))
	case e.program == nil: // a note
		j.show(e, nil)
	case e.upgrade != nil:
		j.show(e, nil)
		if errorOf(&e.result) == nil { // a pending upgrade has a second entry
			j.installed[e.program] = e.upgrade
		}
	default:
		m := j.installed.of(e.program).exact(e.method)
		if m == nil { // an upgrade has removed it, or it stands for an invalid call in JSON, so no code ran
			return
		}

		// A call is listed before it is checked, since the model may panic. A hidden one is listed only if it fails.
		if !e.hidden {
			j.show(e, m)
		}
		j.checkCall(e, m)
		if j.failure != nil && e.hidden {
			j.show(e, m)
		}
	}
}

// checkCall judges a call's reply: by itself, and then by the model if there is one.
func (j *judge) checkCall(e *entry, m *method) {
	reply := replyOf(m, &e.result, func(err error) { panic(unjudged{err}) })
	status := e.result.Status
	panicked := status == fsm.StatusTrapped || status == fsm.StatusOutOfFuel

	isAllowed, remedy := m.program.MayPanic, "Program.MayPanic"
	if panicked && !isAllowed {
		if trap, isDefect := j.installed.of(e.program).rules().Judge(m.name, e.result.Text); isDefect {
			isAllowed = trap.IsAccepted
			remedy += ", or the line " + trap.Line() + ","
		}
	}

	switch {
	case panicked && !isAllowed:
		j.reject(e, m, checkTest, wording.Format(" %s\n(%s makes this the call's error)",
			wording.Answer(reply.err.Error()), wording.Verbatim(remedy)))
	case errors.As(reply.err, new(invalidReply)):
		j.reject(e, m, checkTest, wording.Format(": %v", reply.err))
	case !j.hasModel():
	case status == fsm.StatusRejected && m.IsJSON(e.arg): // the argument is invalid, so the method has not run
	case status == fsm.StatusPending: // it waits for another program
		j.check(&entry{calling: m.program.Name})
	default:
		j.compareWithModel(e, m, reply)
	}
}

func (j *judge) compareWithModel(e *entry, m *method, reply Reply) {
	want, err := j.ask(e, reply)
	switch {
	case err != nil:
		j.undecided(wording.Errorf("%s: %w", m.call(e.arg), err))
	case want != nil:
		j.reject(e, m, checkModel, wording.Format(" disagrees with the model\n%s", m.disagreement(reply, want)))
		j.failure.knowsTime = j.model.takesCall(m)
	case !e.isLeaders(m): // periodic calls alone do not show that the test has reached the program
		j.judged++
	}
}

// reject makes a call the failure. The key is its method without the arguments, which shrinking may change.
func (j *judge) reject(e *entry, m *method, check string, text wording.Text) {
	j.failure = &failure{Check: check, Key: m.title, at: e}
	j.failure.withText(wording.Concat(m.call(e.arg), text))
}

func (j *judge) ask(e *entry, reply Reply) (want *expectation, err error) {
	if j.model == nil {
		j.model = newModel(j.newModel)
	}
	call := Call{Time: time.Unix(0, e.time).UTC(), Program: e.program.Name, Reply: reply}
	if len(e.caller) > 0 {
		call.Caller = j.programs.names.Format(e.caller)
	}
	return j.model.judge(call, e.arg)
}

// lastCalls returns the recent entries, each at the time that its program saw.
func (j *judge) lastCalls() trace.List {
	list := trace.List{Dropped: j.recent.Dropped}
	for _, e := range j.recent.Items {
		list.Lines = append(list.Lines, j.line(e, time.Unix(0, e.time)))
	}
	return list
}

func (j *judge) line(e shownEntry, at time.Time) trace.Line {
	l := trace.Line{At: at.Sub(j.origin), Who: e.sender, IsKey: e.isFault, IsMinor: e.isLog}
	if e.method != nil && e.isLeaders(e.method) {
		l.Who = "the leader"
		l.IsMinor = true
	}
	if len(e.caller) > 0 {
		l.Who += " as " + j.programs.names.Format(e.caller)
	}

	switch {
	case e.program == nil:
		l.Call = e.note
	case e.upgrade != nil:
		l.Call = "upgrades " + e.program.Name + " to " + e.upgrade.Path
		if err := errorOf(&e.result); err != nil {
			l.Result = "error: " + shorten(err.Error())
		}
	case e.result.Status == fsm.StatusPending:
		l.Call = e.method.show(e.arg) + " waits for other programs"
	default:
		l.Call, l.Result = e.method.show(e.arg), e.method.showResult(&e.result)
		l.IsMinor = l.IsMinor || e.method.query
	}
	return l
}
