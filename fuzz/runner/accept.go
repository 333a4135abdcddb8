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

// trapFinding returns the name of a trap in the method m of a raft.FSM, and its Failure.Cause.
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

// nameTrap names f, which is a trap in m, if that is a method of a raft.FSM. The key then has the place and not the
// text, which may quote the entry.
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

// acceptsTrap reports whether a directive accepts the trap of a user's call of m, which may be nil, with arg.
func (r *Runner) acceptsTrap(m *Method, arg []byte, text string) bool {
	if m == nil {
		return false
	}
	a := r.App(m.Canister)
	if a == nil || a.FSM == nil || len(a.FSM.Accepted) == 0 {
		return false
	}

	// Only a search would warn of an invalid entry. Its repetition on a twin must not make a directive count as used.
	if r.Warn == nil && !m.Query && a.isInvalidEntry(arg) {
		return false
	}
	f, _ := a.trapFinding(m, text)
	return a.Accepted.Accepts(f)
}

// ClosingLines returns the end of the report of a failure: a raft.FSM's generated entries, and how to accept it.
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
	if r.IsOfTest {
		return "beside lockstepFSM"
	}
	return "in a file with //go:build lockstep"
}

// CountAccepted adds to the verdict how many directives //lockstep:accept have matched a finding, and returns that
// sentence or "". It names the others if the search is complete, since only then they are likely to be stale. It is not
// complete if the native judge has no verdict. It must be called once, after all judges.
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

	// Nor is one for a fault that was not injected.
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
