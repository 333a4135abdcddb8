package runner

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A program may issue random IDs, which change when a sequence is edited or the module is rebuilt. So a step records
// which values in its argument came from earlier replies. These references are resolved whenever the step is applied.

// Resolve replaces the referenced values in the argument of s with those that the earlier replies have now, and then
// finds all references of s anew. So every call in a trace has its references, however it was generated or edited. It
// changes only calls of Go packages.
func (r *Runner) Resolve(s *sequence.Step) {
	if s.Action != sequence.Call {
		return
	}
	release := r.ReleaseOf(r.Named(s.Canister))
	if release == nil || !release.Module.IsGoPackage() {
		return
	}

	if len(s.References) > 0 {
		if r.onUnresolved != nil && !r.Stats.Messages.Resolves(r.Calls, s.Arg, s.References) {
			r.onUnresolved()
		}
		text := s.Translated()
		s.Arg = r.Stats.Messages.Resolve(r.Calls, s.Arg, s.References)
		if text != nil {
			s.Translation = &sequence.Translation{From: s.Arg,
				JSON: r.Stats.Messages.Resolve(r.Calls, text, s.References)}
		}
	}
	s.References = r.Stats.Messages.Bind(r.Calls, s.Arg, release.Hints.Source.Strings)
}

// BindExternalCall returns the references for s, a call that was made outside of this runner, as by a unit test. issued
// holds the values of the calls before it, and gets those of s. reply is nil if the call has failed.
func (r *Runner) BindExternalCall(issued value.Issued, s sequence.Step, reply []byte) []value.Reference {
	r.decodeStep(&s)
	call := value.Call{Label: s.Label, Arg: s.Arg, Reply: reply, Decoded: r.encodedValues(reply)}
	return r.Stats.Messages.Adopt(issued, call)
}

// noteSuccess offers the values of a successful call of a Go package to later calls. The values of a failed call would
// mostly make later calls fail too.
func (r *Runner) noteSuccess(s *sequence.Step, m *Method, reply []byte) {
	call := value.Call{Label: r.current, Center: m.Center, Arg: s.Arg, Reply: reply, Decoded: r.encodedValues(reply)}
	call.Index = r.indexMessage(m)
	r.Calls = r.Calls.Then(call)
	r.Values = r.Values.WithMessage(s.Arg).WithMessage(reply).WithMessage(call.Decoded).WithMessage(call.Index)
}

// referencesText says where the values of a call came from, since a reader cannot tell random IDs apart at a glance.
// numbers maps labels to the steps of the story.
func referencesText(s *sequence.Step, numbers map[int]int) string {
	var list []string
	for _, r := range s.References {
		text := r.Value.Text
		if !r.Value.IsInteger {
			text = fmt.Sprintf("%.8q", text)
			if len(r.Value.Text) > 8 {
				text = strings.TrimSuffix(text, `"`) + `…"`
			}
		}
		list = append(list, fmt.Sprintf("%s from step %d", text, numbers[r.Of]))
	}
	return display.OneLine("with " + strings.Join(list, ", "))
}
