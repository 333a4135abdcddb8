package fsmcheck

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/fuzz/relink"
)

// Later commands often name the IDs that earlier commands were given, so removing an entry breaks the rest of a script.
// Package relink shrinks such a script by rewriting those IDs. This file adapts a shrinker's script to that package.

// relinker implements relink.Sequence for the best script of a shrinker.
type relinker struct {
	*runner
	k *shrinker
	// base returns the base run of that script.
	base func() *runResult
	// isCautious keeps recorded commands as they are, and rewrites no value merely because its field is named like a
	// counter.
	isCautious bool
}

// removeRanges is like shrinker.removeRanges, but also removes entries that only advance a counter.
func (r relinker) removeRanges(retries int) {
	// Plain removals mostly fail in a script with such links, which is slow, so relinking comes first. But they may yet
	// leave only recorded entries, so the first round does not rewrite those.
	if r.mayRewrite() {
		relink.Shrink(relinker{runner: r.runner, k: r.k, base: r.base, isCautious: true})
	}
	r.k.removeRanges(retries)
	for r.mayRewrite() && relink.Shrink(r) {
		r.k.removeRanges(retries)
	}
}

// counterName matches the fields that may hold a counter even if no reply shows it. Each guess costs a whole check.
var counterName = regexp.MustCompile(`(?i)(ids?|rev|revision|version|seq|number)$`)

// mayRewrite reports whether there is time and a way to rewrite commands. It is false for a script with only recorded
// entries: a rewritten entry counts as generated, which weakens a finding.
func (r relinker) mayRewrite() bool {
	mayRun := !r.isAbandoned() && time.Now().Before(r.k.deadline)
	return mayRun && r.program.Rewrite != nil && r.inputs.HasGenerated(r.k.best)
}

// Steps describes each command by its kind, the values in it, and the values in its reply.
func (r relinker) Steps() []relink.Step {
	steps := make([]relink.Step, r.k.length())
	for at, e := range r.k.best.Entries {
		if e.IsConfiguration() {
			continue
		}
		reply, step := r.base().Replies[at], &steps[at]
		*step = relink.Step{Kind: fmt.Sprint(reply.Kinds), Calls: 1, Reply: r.valuesOf(reply)}
		if r.program.KindOf != nil {
			step.Kind = fmt.Sprint(r.program.KindOf(e.Data))
		}
		if r.isCautious && !r.inputs.IsGenerated(e) {
			continue
		}
		r.program.Rewrite(e.Data, func(field, text string) string {
			l := relink.Literal{Field: field, Text: text, MayBeCounter: !r.isCautious && counterName.MatchString(field)}
			step.Literals = append(step.Literals, l)
			return text
		})
	}
	return steps
}

// valuesOf returns the values in a reply that a later command may name.
func (r relinker) valuesOf(reply session.Reply) relink.Reply {
	values := relink.Reply{}
	if !reply.IsRejected {
		r.addValues(values, "", reply.Value)
	}
	return values
}

// addValues adds the first scalars of a reply to values. The limits matter because a reply may be the whole state.
func (r relinker) addValues(values relink.Reply, path string, m *image.Image) {
	const maxValues, maxText = 64, 1024
	if m == nil || len(values) >= maxValues || len(m.Text) > maxText {
		return
	}

	values[path] = m.Text
	if m.Form == image.Quoted && strings.ContainsAny(m.Text, "{[ ") { // JSON or words, which read like a command
		r.program.Rewrite([]byte(m.Text), func(field, text string) string {
			values[fmt.Sprint(path, field, len(values))] = text
			return text
		})
	}
	for i, p := range m.Parts {
		r.addValues(values, fmt.Sprint(path, "/", i), p.Image) // the name of a map's entry may be an ID
	}
}

// Try removes some entries, lets edit rewrite the later commands, and reports whether the finding still shows. edit may
// need the new replies to earlier entries, so those are applied to a new machine on demand.
func (r relinker) Try(gone relink.Removal, edit relink.Edit) bool {
	if !r.mayRewrite() {
		return false
	}

	s, shift := r.k.best.Without(gone.From, gone.To), gone.To-gone.From
	ops := append(check.Ops{session.Open{}}, s.Apply(0, len(s.Entries))...) // these see the edits of s.Entries
	run := &runResult{Environment: r.base().Environment, mayBeInvalid: true, ops: ops}
	machine := r.beginSession(run)
	replyOf := func(old int) relink.Reply {
		if end := old - shift + 2; machine.Done < end && run.failure == nil { // 2 for Open, and for that entry itself
			run.failure = machine.Do(ops[machine.Done:end]...)
		}
		return r.valuesOf(machine.Replies[old-shift])
	}

	for at := gone.From; at < len(s.Entries); at++ {
		if changes, n := edit(at+shift, replyOf), -1; len(changes) > 0 {
			s.Entries[at].Data = r.program.Rewrite(s.Entries[at].Data, func(_, text string) string {
				n++
				return cmp.Or(changes[n], text)
			})
		}
	}
	r.endSession(run, machine)
	return !r.clearAbandoned() && r.k.try(s)
}
