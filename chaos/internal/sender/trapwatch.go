package sender

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

// defectSlot is the history.Event.Slot of a defect. One is enough, since the first ends the run.
const defectSlot = 2 * upgradeSlots

// TrapWatch finds the defects of ordinary Go packages in the answers to calls (see package defect). Its judgement is an
// event, since a history lacks the modules, and must give the same verdict when it is judged again. It is not safe for
// concurrent use. A nil TrapWatch finds nothing.
type TrapWatch struct {
	load     *workload.Load
	programs map[string]*watchedProgram
	// open has the calls that have not returned, by Event.Op.
	open  map[uint64]watchedCall
	found bool
}

// watchedProgram is an ordinary Go package.
type watchedProgram struct {
	// rules are those of the version under test, and oldRules those of an older one, or nil.
	rules, oldRules *defect.Rules
	// since is the first round of the version under test, and isOld is set until that round is known.
	since uint64
	isOld bool
	// nils counts the generated arguments with a nil pointer that it may hold.
	nils int
}

// hasNil is Rules.HasNil for any version that a message may reach.
func (p *watchedProgram) hasNil(export string, message []byte) bool {
	return p.rules.HasNil(export, message) || (p.isOld && p.oldRules.HasNil(export, message))
}

type watchedCall struct {
	program *watchedProgram
	// title is as in the history. method is "" for an upgrade.
	title, method   string
	isQuery, hasNil bool
}

// NewTrapWatch returns nil unless the load, which may be nil, has an ordinary Go package.
func NewTrapWatch(load *workload.Load) *TrapWatch {
	if load == nil {
		return nil
	}

	w := &TrapWatch{load: load, programs: map[string]*watchedProgram{}, open: map[uint64]watchedCall{}}
	for _, m := range load.Modules {
		p := &watchedProgram{rules: defect.RulesOf(m.Wasm)}
		if p.rules == nil {
			continue
		}
		first := &m
		if m.Upgrade != nil && m.Upgrade.From != nil {
			first, p.isOld = m.Upgrade.From, true
			p.oldRules = defect.RulesOf(first.Wasm)
		}
		if !m.Installed && first.HasGeneratedArg() && p.hasNil("", first.Arg) {
			p.nils++
		}
		w.programs[m.Name] = p
	}

	if len(w.programs) == 0 {
		return nil
	}
	return w
}

// Judge implements history.RecorderConfig.Judge. It returns an event for the run's first defect.
func (w *TrapWatch) Judge(e *history.Event) (_ history.Event, isDefect bool) {
	if w == nil || w.found {
		return history.Event{}, false
	}

	var text string
	switch e.Kind {
	case history.Invoked:
		w.invoked(e)
	case history.Returned:
		if call, isWatched := w.open[e.Op]; isWatched {
			delete(w.open, e.Op)
			text = call.returned(e)
		}
	case history.Note:
		text = w.noted(e)
	}

	w.found = text != ""
	return history.Event{Kind: history.Judged, At: e.At, Outcome: history.Refused, Slot: defectSlot, Round: e.Round,
		Text: text}, w.found
}

// periodicNote begins the Text of a PeriodicTrap.
const periodicNote = "a periodic call has trapped: "

// PeriodicTrap returns the note by which a leader reports a trap of its own call, which no client sees.
func PeriodicTrap(m *fsm.Message, r *fsm.Result) history.Event {
	return history.Event{Kind: history.Note, Round: uint64(r.Round),
		Text: fmt.Sprintf("%s%s %s %s", periodicNote, m.Canister, m.Method, r.Text)}
}

// noted describes the defect that a PeriodicTrap shows. It returns "" for none, and for other notes.
func (w *TrapWatch) noted(e *history.Event) string {
	rest, isTrap := strings.CutPrefix(e.Text, periodicNote)
	name, rest, _ := strings.Cut(rest, " ")
	method, reason, _ := strings.Cut(rest, " ")
	if p := w.programs[name]; isTrap && p != nil {
		return watchedCall{program: p, title: name + "." + method, method: method}.trapped(e.Round, reason)
	}
	return ""
}

func (w *TrapWatch) invoked(e *history.Event) {
	for name, p := range w.programs {
		method, isCall := strings.CutPrefix(e.Text, name+".")
		switch {
		case e.Command && strings.HasPrefix(e.Text, name+":"): // it may install any module
			delete(w.programs, name)
		case e.Text == name+":"+fsm.KindUpgrade.String():
			w.open[e.Op] = watchedCall{program: p}
		case isCall && !strings.Contains(method, "."): // else the name of another canister begins like this one
			isGenerated := w.load.Generated || w.load.Corpus != nil || slices.Contains(w.load.Drawn, e.Text)
			call := watchedCall{program: p, title: e.Text, method: method, isQuery: e.Class != history.Update,
				hasNil: isGenerated && !e.Command && p.hasNil(method, []byte(e.Data.Bytes))}
			if call.hasNil && !call.isQuery {
				p.nils++
			}
			w.open[e.Op] = call
		}
	}
}

// returned takes the end of the call, and describes the defect that it shows, or returns "".
func (c watchedCall) returned(e *history.Event) string {
	p := c.program
	status, reason := e.Answer()
	if c.method == "" {
		if p.isOld && status == fsm.StatusReplied.String() {
			p.isOld, p.since = false, e.Round+1
		}
		return ""
	}

	// Most programs that check for nil return an error, and must not hide their own nil pointers for the whole run.
	hasFailed := status != "" && callresult.Of(status, []byte(e.Data.Bytes), nil) != callresult.Succeeded
	if c.hasNil && !c.isQuery && (hasFailed || e.Outcome == history.Refused) {
		p.nils--
	}
	if status != fsm.StatusTrapped.String() {
		return ""
	}
	return c.trapped(e.Round, reason)
}

// trapped describes the defect that the call's trap in a round shows, or returns "".
func (c watchedCall) trapped(round uint64, reason string) string {
	p := c.program
	if p.isOld || round < p.since {
		return ""
	}

	trap, isDefect := p.rules.Judge(c.method, reason)
	mayBeGenerated := c.hasNil || p.nils > 0
	if !isDefect || trap.IsAccepted || (trap.IsNilDereference && mayBeGenerated) {
		return ""
	}
	return fmt.Sprintf("%s trapped: %s%s", c.title, rejects.Brief(reason), acceptAdvice(trap.Finding))
}

// acceptAdvice returns the end of a defect's description.
func acceptAdvice(f accept.Finding) string { return ". If it is no defect, write " + f.Line() }
