package runner

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A Go method that decodes commands from bytes has a further Method for each kind of command, such as "apply set" (see
// package command). A step names that Method and has a typed argument, so generating, mutating and shrinking know
// nothing of encodings. Runner.Apply converts a call with bytes into such a step. The step is encoded again for the
// state machine, and for any output.

// validWeight is how many times more often a valid kind of command is sent than invalid bytes, or than an unknown kind.
const validWeight = 8

// addCommands adds a Method for each kind of command. center returns the cost center of a method.
func (r *Release) addCommands(center func(name string) int) {
	r.Commands = command.Of(r.Module.Wasm, r.Module.Interface)
	if !slices.ContainsFunc(r.Methods, r.takesCommands) {
		return
	}

	for _, m := range slices.Clone(r.Methods) {
		// Ordinary methods are scaled too, so that each keeps the weight of a valid kind.
		if !r.takesCommands(m) {
			m.Weight *= validWeight
			continue
		}

		// The exported method itself remains for invalid bytes, such as damaged commands.
		m.Invalid = true
		for _, form := range r.Commands[m.Name].Forms {
			kind := &Method{Name: m.Name + " " + form.Name, Export: m.Name, Query: m.Query, Weight: m.Weight,
				form: form}
			kind.Canister, kind.Described, kind.Types = m.Canister, true, form.Types()
			kind.Header, kind.Center = candid.Header(kind.Types), center(kind.Name)
			if !form.Other {
				kind.Weight *= validWeight
			}

			m.Samples = append(m.Samples, form.Damaged()...)
			m.kinds = append(m.kinds, kind)
			r.ByName[kind.Name] = kind
		}
		r.Methods = append(r.Methods, m.kinds...)
	}
}

// takesCommands reports whether the arguments of m are generated as commands.
func (r *Release) takesCommands(m *Method) bool {
	c := r.Commands[m.Name]
	return c != nil && len(c.Forms) > 0 && len(m.Args) == 0
}

// IsCommand reports whether m is a kind of command.
func (m *Method) IsCommand() bool { return m.form != nil }

// ParserSamples returns valid sample texts for the fields of the command m that the program passes to a parser, by the
// fields' types.
func (m *Method) ParserSamples() map[*candid.Type][]string { return m.form.Samples() }

// message returns the bytes that the canister receives for an argument of m. ok is false if arg does not fit a kind of
// command.
func (m *Method) message(arg []byte) (_ []byte, ok bool) {
	if m.form == nil {
		return arg, true
	}
	message := m.form.Encode(arg)
	return message, message != nil
}

// decodeStep turns a call whose bytes are a command into a call of that kind of command. It leaves any other step as it
// is.
func (r *Runner) decodeStep(s *sequence.Step) {
	if s.Action != sequence.Call {
		return
	}
	release := r.ReleaseOf(r.Named(s.Canister))
	if release == nil || release.Commands == nil || release.ByName[s.Method] == nil {
		return
	}

	m := release.ByName[s.Method]
	if m.kinds == nil {
		return
	}
	form, typed := release.Commands[m.Name].Decode(s.Arg)
	if form == nil {
		return
	}

	kind := m.kinds[slices.IndexFunc(m.kinds, func(kind *Method) bool { return kind.form == form })]
	s.Method, s.Arg = kind.Name, typed
	if r.Watch.Center == m.Center {
		r.Watch.Center = kind.Center
	}
}

// Encoded returns a copy of steps in which each call has its exported method, and the bytes that the canister gets.
func (t *Target) Encoded(steps []sequence.Step) (encoded []sequence.Step) {
	for s, running := range t.withReleases(steps) {
		if a := t.App(s.Canister); a != nil && s.Action == sequence.Call {
			// The step may name a method of the other release: the old one still runs if the upgrade was refused.
			other := a.First
			if running == a.First {
				other = a.Last
			}
			s = other.encoded(running.encoded(s))
		}
		encoded = append(encoded, s)
	}
	return encoded
}

// encoded is like Target.Encoded for one call. r may be nil.
func (r *Release) encoded(s sequence.Step) sequence.Step {
	if r == nil || r.ByName[s.Method] == nil {
		return s
	}
	if message, ok := r.ByName[s.Method].messageOf(&s); ok {
		s.Method, s.Arg = r.ByName[s.Method].Export, message
		s.Translation = nil
	}
	return s
}

// sent returns a step that has just been applied, as the canister received it.
func (r *Runner) sent(s *sequence.Step) *sequence.Step {
	if s.Action != sequence.Call {
		return s
	}
	return new(r.ReleaseOf(r.Named(s.Canister)).encoded(*s))
}

// Format is like Codec.Format, and also takes steps with commands.
func (t *Target) Format(s *sequence.Sequence, comments []string) []byte {
	encoded := *s
	encoded.Steps = t.Encoded(s.Steps)
	return t.Codec.Format(&encoded, comments)
}

// Lines is like Codec.Lines, and also takes steps with commands.
func (t *Target) Lines(steps []sequence.Step) []string { return t.Codec.Lines(t.Encoded(steps)) }

// commandComments returns a line for each step with a command, since its bytes are hard to read in a saved sequence.
func (t *Target) commandComments(steps []sequence.Step) (lines []string) {
	for _, s := range t.Encoded(steps) {
		if a := t.App(s.Canister); a != nil && s.Action == sequence.Call {
			if text := a.Last.Commands[s.Method].Text(s.Arg); text != "" {
				lines = append(lines, fmt.Sprintf("Step %d: %s", s.Label, text))
			}
		}
	}
	return lines
}

// countsOf returns the counts of a method or a property. Those of a method include its commands.
func (a *App) countsOf(m *Method, total *Stats) NamedCounts {
	n := NamedCounts{Name: m.Name, Query: m.Query}
	for _, kind := range m.kinds {
		n.add(&total.Centers[kind.Center])
		if kind.form.Other {
			n.invalidPassed += total.Centers[kind.Center].Passed()
		} else if kind.form.Name != "" {
			n.Commands = append(n.Commands, a.countsOf(kind, total))
			n.Commands[len(n.Commands)-1].Name = kind.form.Name
		}
	}

	if m.kinds == nil {
		n.Counts = total.Centers[m.Center]
	} else {
		n.add(&total.Centers[m.Center])
		n.invalidPassed += total.Centers[m.Center].Passed()
	}

	// Passed calls with random or recorded bytes may have been skipped by the program, unless FindDecoded has shown
	// that one of them was a command.
	switch {
	case n.decoded:
		n.invalidPassed = 0
	case a.Last.takesUnknownCommands(m), m.recorded:
		n.invalidPassed = n.Passed()
	}

	a.describeErrors(m, &n)
	return n
}

// describeErrors sets the texts about failed calls in n, which holds the counts of m.
func (a *App) describeErrors(m *Method, n *NamedCounts) {
	n.refusal = a.summarizeRefusals(m, &n.Counts)
	n.Why, n.Errors = display.OneLine(display.Shortened(n.Why)), n.errors.mostCommon(m, a.Interface)
}

// failingCommands returns a clause such as "1 of 5 kinds of command never succeeded", or "" if all did.
func (r *Result) failingCommands() string {
	var all, never int
	for _, c := range r.Canisters {
		for _, m := range c.Methods {
			if !m.Query {
				all += len(m.Commands)
				never += len(m.failingCommands())
			}
		}
	}
	if never == 0 || r.Replays != nil {
		return ""
	}
	return fmt.Sprintf("%d of %d kinds of command never succeeded", never, all) + r.missedKindsClause()
}

// failingCommands returns the kinds of command that never succeeded, although other calls of the method did. It returns
// none if only the user's own commands succeeded, since their kinds are not known.
func (n *NamedCounts) failingCommands() []NamedCounts {
	if n.Succeeded == 0 || !n.countsKinds() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(n.Commands), func(kind NamedCounts) bool { return kind.Succeeded > 0 })
}

// noteReply offers the values in a reply to later calls.
func (r *Runner) noteReply(reply []byte) {
	r.Values = r.Values.WithMessage(reply).WithMessage(r.encodedValues(reply))
}

// ReplyFacts returns the values in a reply. The result must not be changed.
func (r *Runner) ReplyFacts(reply []byte) []value.Fact {
	facts := r.Stats.Messages.Facts(reply)
	if encoded := r.encodedValues(reply); encoded != nil {
		return slices.Concat(facts, r.Stats.Messages.Facts(encoded))
	}
	return facts
}

// encodedValues returns a Candid message with the values that a reply holds as JSON text. It returns nil if no method
// of the application can have such replies.
func (r *Runner) encodedValues(reply []byte) []byte {
	if !slices.ContainsFunc(r.Apps, func(a *App) bool { return len(a.Last.Commands) > 0 || a.Last.repliesInJSON }) {
		return nil
	}
	return r.Stats.Messages.InJSON(reply)
}

// addUnknownCommands notes the methods whose commands the search could not generate.
func (a *App) addUnknownCommands(r *Result, total *Stats) {
	for _, m := range a.Last.Methods {
		name := sequence.MethodText(a.Name, m.Name)
		if m.kinds != nil && total.Centers[m.Center].decoded {
			r.onlyGiven = append(r.onlyGiven, wording.Method(name))
		}
		if advice := a.Last.Commands[m.Name].Advice(name); advice != "" && len(m.Args) == 0 {
			r.unknownCommands = append(r.unknownCommands, wording.Method(name))
			r.addNote(wording.Within(advice, wording.Method(name)))
		}
	}
}
