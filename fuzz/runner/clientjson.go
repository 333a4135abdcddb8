package runner

import (
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Real clients of a Go package send JSON, which differs from Candid: some values, such as NaN, cannot be written in it.
// This file translates a search's calls into JSON, and reports the results that JSON cannot encode.

// addJSON sets Method.JSON for the methods of a Go package. section is the module's clientjson.Section, and may be
// empty.
func (r *Release) addJSON(section []byte) {
	described := clientjson.Load(section)
	for _, m := range r.ByName {
		m.JSON = described[m.Export]
		if m.Described && clientjson.HasValue(r.Module.Interface.Methods[m.Export].Results) {
			r.repliesInJSON = true
		}
	}
}

// Repaired returns a generated argument of m in which the values that JSON cannot express are replaced.
func (m *Method) Repaired(arg []byte) []byte {
	if m.IsCommand() || len(m.Args) > 0 {
		return arg
	}
	return m.JSON.Repair(arg)
}

// Translate returns an argument of m in JSON, varied if vary is set. The result is zero if a call of m in JSON cannot
// differ from one in Candid. Its JSON is nil if the translation would alter an argument that Config.Calls prescribes.
func (m *Method) Translate(w *clientjson.Writer, arg []byte, vary bool) clientjson.Argument {
	message, fits := m.message(arg)
	switch isPrescribed := len(m.Args) > 0; {
	case m.JSON == nil || !fits:
		return clientjson.Argument{}
	case vary && !isPrescribed:
		return w.Vary(m.JSON, message)
	}

	a := w.Translate(m.JSON, message)
	if a.Altered && len(m.Args) > 0 {
		a.JSON = nil
	}
	return a
}

// messageOf returns the bytes that the canister receives for s, which is a call of m. ok is false if the argument does
// not fit its kind of command.
func (m *Method) messageOf(s *sequence.Step) (_ []byte, ok bool) {
	if text := s.Translated(); text != nil {
		return text, true
	}
	return m.message(s.Arg)
}

// countedAs returns the method under which the result of s, a call of m, is counted, and points r.Watch at that method.
// That is m, except for a command in JSON: its translation may have null in place of the command, so it counts for the
// exported method, like any other bytes.
func (r *Runner) countedAs(s *sequence.Step, m *Method) *Method {
	if !m.IsCommand() || s.Translated() == nil {
		return m
	}

	exported := r.ReleaseOf(r.Named(s.Canister)).ByName[m.Export]
	if r.Watch.Center == m.Center {
		r.Watch.Center = exported.Center
	}
	return exported
}

// marshalFailure returns the failure for a trap that json.Marshal has caused, or nil for any other trap. It also
// returns nil for a message that a real client has sent: that client has seen a trap, so the call counts as one.
func (r *Runner) marshalFailure(c *fsm.ExploredCanister, at site, e executionEnd) *Counterexample {
	_, why, found := strings.Cut(e.text, codec.MarshalTrap)
	isClients := codec.IsJSON(e.message) && !codec.WantsTypedReply(e.message)
	if !e.trapped || !found || isClients {
		return nil
	}

	// The key leaves out the reason, since a method that fails in one way is likely to fail in more, such as for NaN
	// and +Inf.
	return &Counterexample{Key: Key{sequence.ProblemJSONResult, r.groupOf(c.Name), at.key}, canister: c.Name,
		subject: wording.Titled(at.text), Fuel: e.fuel,
		reason: wording.Concat(wording.Words("fails for a JSON client, since json.Marshal refuses its result: "),
			wording.Verbatim(why))}
}
