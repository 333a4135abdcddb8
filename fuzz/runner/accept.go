package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The owner of a Go package can accept a finding with a directive, such as "//lockstep:accept panic: FSM.Apply". This
// file gives the traps of a raft.FSM such findings, and words what a report says about directives.

// trapFinding returns the finding for a trap with the given text in the method m of a raft.FSM. cause has the user's
// lines in the stack, as in Failure.Cause.
func (a *App) trapFinding(m *Method, text string) (_ accept.Finding, cause string) {
	function, lines := a.ownPackages.OwnFrames(text)

	// The defect of a runtime error is in its line. A call of panic may be in a helper that many checks share.
	text = strings.TrimPrefix(text, "canister trapped: ")
	if strings.HasPrefix(text, "panic: runtime error") && lines != nil {
		lines = lines[:1]
	}
	cause = strings.Join(lines, " ")

	method := a.names.Method(m.Export)
	if m.Query || !strings.HasPrefix(text, "panic: ") {
		return accept.In(accept.Failure, method), cause
	}
	return accept.In(accept.Panic, cmp.Or(function, method)), cause
}

// nameTrap sets the finding and the cause of f, which is a trap in m, if m is a method of a raft.FSM. The key of f then
// has the lines of the trap in place of its text, which may quote the entry.
func (r *Runner) nameTrap(f *Counterexample, m *Method, text string) {
	a := r.App(f.canister)
	if a == nil || a.FSM == nil || m == nil {
		return
	}

	finding, cause := a.trapFinding(m, text)
	f.findings = []accept.Finding{finding}
	f.cause = cause
	if cause != "" {
		f.detail = finding.String() + " at " + cause
	}
}

// acceptsTrap reports whether a directive accepts the trap of a user's call of m with arg. m may be nil.
func (r *Runner) acceptsTrap(m *Method, arg []byte, text string) bool {
	if m == nil {
		return false
	}
	a := r.App(m.Canister)
	if a == nil || a.FSM == nil || len(a.FSM.Accepted) == 0 {
		return false
	}

	// Only a search, which has Warn, would warn of an invalid entry. When a twin repeats such an entry, that must not
	// make a directive count as used.
	if r.Warn == nil && !m.Query && a.isInvalidEntry(arg) {
		return false
	}
	f, _ := a.trapFinding(m, text)
	return a.Accepted.Accepts(f)
}

// ClosingLines returns the last lines of the report of f: a note on its generated entries, and the directives that
// would accept it.
func (r *Result) ClosingLines(f *Failure) (lines []string) {
	if note := f.GeneratedNote(); note != "" {
		lines = append(lines, note)
	}
	if slices.ContainsFunc(f.Findings, func(g accept.Finding) bool { return g.HidesDatabase }) {
		lines = append(lines, "No directive is offered for the database, since it would hide all of its rows.")
	}
	if len(f.Accept) == 0 {
		return lines
	}

	place := r.DirectivePlace()
	isOrdinary := func(c CanisterResult) bool { return c.Name == f.Canister && c.Go && c.FSM == nil }
	if slices.ContainsFunc(r.Canisters, isOrdinary) { // its build does not set the tag lockstep
		place = "anywhere in the package, except in a test"
	}
	lines = append(lines, "If it is no defect, accept it "+place+":")
	for _, line := range f.Accept {
		lines = append(lines, "  "+line)
	}
	return lines
}

// DirectivePlace says where the owner of a raft.FSM may write //lockstep:accept.
func (r *Result) DirectivePlace() string {
	if r.UsesLockstepFSM {
		return "beside lockstepFSM"
	}
	return "in a file with //go:build lockstep"
}

// CountAccepted adds to the verdict how many directives //lockstep:accept have matched a finding, and returns that
// sentence, or "" if no directive counts. It names the unused directives only if the search is complete and the native
// judge has a verdict, since only then are they likely to be stale. It must be called once, after all judges.
func (r *Result) CountAccepted(complete bool) string {
	var used, unused []accept.Directive
	for _, set := range r.Accepted {
		matched, others := set.Split()
		used = append(used, matched...)
		unused = append(unused, others...)
	}

	// A directive for an upgrade is not stale in a search without one.
	isUntried := func(u FSMUpgrade) bool { return u.Verdict == verdict.NotTried || u.Verdict == verdict.Undecided }
	if len(r.FSMUpgrades) == 0 || slices.ContainsFunc(r.FSMUpgrades, isUntried) {
		unused = slices.DeleteFunc(unused, func(d accept.Directive) bool { return d.Finding.Check.NeedsUpgrade() })
	}

	// Nor is a directive for a fault that was not injected.
	unused = slices.DeleteFunc(unused, func(d accept.Directive) bool {
		return d.Check == accept.Crash && r.Faults[sequence.FaultCrashes] == 0 ||
			d.Check == accept.DiskError && r.Faults[sequence.FaultDiskErrors] == 0
	})
	if len(used)+len(unused) == 0 {
		return ""
	}

	text := fmt.Sprintf("//lockstep:accept: %d of %s used", len(used),
		display.Count(uint64(len(used)+len(unused)), "directive"))
	if complete && !r.lacksNativeVerdict && len(unused) > 0 {
		var names []string
		for _, d := range unused {
			names = append(names, fmt.Sprintf("%q (%s)", d.Finding.String(), d.Place))
		}
		text += "; nothing matches " + strings.Join(names, ", ")
	}
	text = display.OneLine(text)

	// Each violation has a verdict line of its own, which scripts match.
	if r.Verdict == verdict.Violation {
		r.Notes = append(r.Notes, "note: "+text)
	} else {
		r.acceptedSentence = Clauses(Sentence, text)
		r.Conclude(r.Verdict, r.Clauses.And(r.acceptedSentence))
	}
	return text
}
