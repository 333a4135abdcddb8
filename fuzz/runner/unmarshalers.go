package runner

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A generated call in Candid can have a value that the unmarshaler of its Go type refuses, such as a number outside of
// an enum. No client in JSON can send such a value, so a failure that needs it is only a warning. Only the module can
// tell which values those are, so this file asks it with a query (see jsoncall.Codec.Refusal).

// refusedValue returns a clause such as "a value of app.Level that its unmarshaler refuses" for a message to m, or ""
// if it has no such value. It also returns "" for the user's own arguments, and if the query traps or runs out of fuel.
// The call then counts as valid, which errs towards a violation. An error is a failure of the host.
func (r *Runner) refusedValue(release *Release, m *Method, message []byte) (string, error) {
	if m.JSON == nil || !m.JSON.HasUnmarshaler() || codec.IsJSON(message) || r.isGivenMessage(m, message) {
		return "", nil
	}

	// The query gets the canister's own fuel limit. It may try every guess on each value of a long list, and under a
	// lower limit a refused value would pass for a valid one.
	names := metadata.OwnMethods(release.Module.Updates, release.Module.Queries)
	request := codec.Inspection{Method: slices.Index(names, m.Export), Unmarshalers: true, Arg: message}
	q := fsm.Query{Canister: m.Canister, Method: metadata.InspectExport, Arg: request.Encode()}
	result, err := r.Explorer.Query(q, 0)
	r.Work += StepWork + result.Fuel

	// A module without the query rejects it too, but runs no code.
	if err != nil || result.Status != fsm.StatusRejected || result.Fuel == 0 {
		return "", err
	}
	return result.Text, nil
}

// isGivenMessage reports whether a message to m comes from Config.Calls or Config.Messages.
func (t *Target) isGivenMessage(m *Method, message []byte) bool {
	return len(m.Args) > 0 || slices.ContainsFunc(t.Config.Messages, func(given workload.Message) bool {
		return given.Canister == m.Canister && given.Method == m.Export && bytes.Equal(given.Arg, message)
	})
}

// skipRefused returns ErrSkipped for a message that has a refused value, if r.SkipsRefused is set.
func (r *Runner) skipRefused(release *Release, m *Method, message []byte) error {
	if !r.SkipsRefused {
		return nil
	}
	clause, err := r.refusedValue(release, m, message)
	if clause == "" {
		return err
	}
	r.Refused++
	return ErrSkipped
}

// RefusedValue returns a clause such as "app.add gets a value of app.Level that its unmarshaler refuses" for the first
// of the steps that has one, or nil. It asks the modules that r runs now, and applies no step.
func (r *Runner) RefusedValue(steps ...sequence.Step) (wording.Text, error) {
	for _, s := range steps {
		release := r.ReleaseOf(r.Named(s.Canister))
		if s.Action != sequence.Call || release == nil || release.ByName[s.Method] == nil {
			continue
		}

		m := release.ByName[s.Method]
		message, _ := m.messageOf(&s) // one that does not fit has no value to refuse
		clause, err := r.refusedValue(release, m, message)
		if err != nil {
			return nil, err
		}
		if clause != "" {
			return wording.Format("%s gets %s", wording.Method(m.String()), wording.Verbatim(clause)), nil
		}
	}
	return nil, nil
}

// RefusedValueAtStart restores the initial state, and calls RefusedValue there.
func (r *Runner) RefusedValueAtStart(steps []sequence.Step) (wording.Text, error) {
	if err := r.Restore(&r.First); err != nil {
		return nil, err
	}
	return r.RefusedValue(steps...)
}

// AsWarning returns a violation as the warning of a refused value. clause is the result of RefusedValue.
func (f *Failure) AsWarning(clause wording.Text) *Failure {
	w := &Failure{Problem: sequence.ProblemRefusedValue, Canister: f.Canister, Steps: f.Steps, Lines: f.Lines,
		Text: f.Text, Name: f.Name, Subject: f.Subject, subject: f.subject, goLines: f.goLines}
	w.reason = wording.Format("fails if %s: it %s", clause.Escaped(), f.reason.Edited(f.Reason))
	w.Reason = w.reason.String()
	return w
}
