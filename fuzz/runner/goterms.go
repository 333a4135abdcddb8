package runner

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The user of a Go package never sees Candid. This file words steps and failures in Go's terms: with the names in the
// source, and with calls as Go would write them.

// Terms returns the names that the target's Go packages have in their source, for output.
func (t *Target) Terms() goterms.Terms {
	var modules []workload.Module
	for _, a := range t.Apps {
		modules = append(modules, a.Module)
	}
	return goterms.Of(modules...)
}

// goPrinters returns the printer of each Go package, by its name.
func (t *Target) goPrinters() map[string]callprint.Printer {
	printers := map[string]callprint.Printer{}
	for _, a := range t.Apps {
		if a.IsGoPackage() {
			printers[a.Name] = callprint.New(a.Wasm, a.Interface)
		}
	}
	return printers
}

// goLines is like Lines, but has the calls of Go packages as Go would write them. It returns nil if the target has no
// Go package.
func (t *Target) goLines(steps []sequence.Step) []string {
	printers := t.goPrinters()
	if len(printers) == 0 {
		return nil
	}

	lines := t.Lines(steps)
	for i, s := range t.Encoded(steps) {
		p, isGo := printers[s.Canister]
		if s.Action != sequence.Call || !isGo {
			continue
		}
		lines[i] = fmt.Sprintf("%d %s.%s", s.Label, s.Canister, p.Call(s.Method, s.Arg))
		if s.Times > 1 {
			lines[i] += fmt.Sprintf(", %d times", s.Times)
		}
	}
	return lines
}

// shownLines returns goLines, or Lines if there are none.
func (t *Target) shownLines(steps []sequence.Step) []string {
	if lines := t.goLines(steps); lines != nil {
		return lines
	}
	return t.Lines(steps)
}

// OnlyGo reports whether all programs are Go packages.
func (r *Result) OnlyGo() bool {
	return !slices.ContainsFunc(r.Canisters, func(c CanisterResult) bool { return !r.Terms.IsGo(c.Name) })
}

// WaitsNote explains why a story numbers fewer steps than the failure's sentence counts, or returns "".
func (f *Failure) WaitsNote() string {
	if f.Story == nil || f.waits == 0 {
		return ""
	}
	return fmt.Sprintf("The %s include %s, which only the times show:", display.Count(uint64(f.Steps), "step"),
		display.Count(uint64(f.waits), "wait"))
}

// commentLines describes the steps for the comment of a saved sequence. Those of a Go program are the calls and
// results of its story, without the changes of state.
func (f *Failure) commentLines() []string {
	if !f.Story.HasSteps() {
		return f.EventLines()
	}

	calls := story.Story{Summary: f.WaitsNote(), Start: f.Story.Start, Steps: slices.Clone(f.Story.Steps)}
	for i := range calls.Steps {
		step := &calls.Steps[i]
		step.Log, step.Changes = nil, nil
	}
	return calls.Lines()
}
