package twin

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file names each difference as an accept.Finding, such as "clock: leases.Until", which a directive
// //lockstep:accept can match. An accepted field or reply of a raft.FSM is left out of the comparison itself, so the
// check goes on, and still finds other differences. Directives with shapes apply only to latent differences
// (latent.go).

// check returns the check under which the differences of a twin with this variation are named.
func (v *variation) check() accept.Check {
	switch v.source {
	case hooks.MapOrder:
		return accept.MapOrder
	case hooks.Random, hooks.HashSeed:
		return accept.Random
	case hooks.Clock, hooks.Timer:
		return accept.Clock
	case hooks.Zone:
		return accept.TimeZone
	}
	if v.source == hooks.Goroutines && v.variant == hooks.LateGoroutines {
		return accept.LateWrite
	}
	return accept.Repetition
}

// check returns the check under which the differing fields and replies of d are named.
func (d *difference) check() accept.Check {
	switch {
	case d.key.Problem == sequence.ProblemNondeterminism:
		return d.variation.check()
	case d.failure == snapshotMutated:
		return accept.Snapshot
	case d.trial.overlap > 0:
		return accept.Persist
	}
	return accept.Restore
}

// laterChecks returns the checks that may explain a field that differs some calls after the Restore of t. On a restored
// side, those calls meet other orders of maps and goroutines than on the original.
func (t *trial) laterChecks() []accept.Check {
	checks := []accept.Check{accept.Restore, accept.MapOrder, accept.Repetition, accept.LateWrite}
	if t.zone != 0 {
		checks = append(checks, accept.TimeZone)
	}
	if t.overlap > 0 {
		checks = append(checks, accept.Persist)
	}
	return checks
}

// withAcceptedFields returns rules that also leave out each field that a directive without shapes accepts for one of
// the checks. It changes nothing unless the program is a raft.FSM.
func (p *Program) withAcceptedFields(rules gostate.TwinOptions, checks ...accept.Check) gostate.TwinOptions {
	if !p.isFSM {
		return rules
	}

	directives := slices.DeleteFunc(slices.Clone(p.app.FSM.Accepted), func(d accept.Directive) bool {
		return d.Shapes != 0 || !slices.Contains(checks, d.Check)
	})
	if len(directives) == 0 {
		return rules
	}

	// The prefix is the name of a struct around the field. The directive's subject must begin with it and its dot, so
	// that a directive without a field does not cover a whole type or package.
	excuses := func(prefix, field string) (excused bool) {
		for _, d := range directives {
			if strings.HasPrefix(d.Subject, prefix) && d.Covers(fieldFinding(d.Check, prefix+field)) {
				excused = p.app.Accepted.Accepts(d.Finding)
			}
		}
		return excused
	}
	rules.Excuses = func(field string) bool { return excuses("", field) }
	rules.ExcusesIn = func(typeName, field string) bool { return excuses(typeName+".", field) }
	return rules
}

// acceptsAny reports whether a directive covers one of the findings. It tries all findings, so that every matching
// directive counts as used.
func (p *Program) acceptsAny(findings []accept.Finding) (accepted bool) {
	for _, f := range findings {
		accepted = p.app.Accepted.Accepts(f) || accepted
	}
	return accepted
}

// fieldFinding returns the finding of a check in the field at path. The path names no field if the machine is itself a
// map or a list, and the subject is then "the state".
func fieldFinding(check accept.Check, path string) accept.Finding {
	f := accept.In(check, path)
	if f.Subject == "" {
		f.Subject = "the state"
	}
	return f
}

// variableSubject returns the name of a package variable in a finding. Only the variables of other packages than the
// machine's are qualified.
func (p *Program) variableSubject(name string) string {
	return strings.TrimPrefix(name, p.app.FSM.Package+".")
}

// replyFinding returns the finding of a check in the reply of the call k.
func (p *Program) replyFinding(check accept.Check, k *call) accept.Finding {
	if k.export == metadata.ApplyExport {
		return accept.Finding{Check: check, Subject: accept.Replies}
	}
	return accept.Finding{Check: check, Subject: p.goName(k.export)}
}

// failureFinding returns the finding for the method or property that has failed in d. ok is false if none has failed.
func (p *Program) failureFinding(d *difference) (_ accept.Finding, ok bool) {
	method := d.failure
	switch {
	case d.property != "":
		return accept.Finding{Check: accept.Property, Subject: p.goName(d.property)}, true
	case method == "" || method == snapshotMutated:
		return accept.Finding{}, false
	case method == failedBeforePersist || method == failedAfterRestore:
		method = "Apply"
	case method == "Snapshot" && persistFailure.MatchString(d.reply.Text):
		method = "Persist"
	}
	return accept.Finding{Check: accept.Failure, Subject: method}, true
}

// persistFailure matches the errors of package guest about Persist, and a frame of that method in a panic. One message
// calls both Snapshot and Persist.
var persistFailure = regexp.MustCompile(`^(in|its) Persist\b|, at \S+ in \S+\.Persist\b`)

// findings returns the findings by which directives can accept d. Fields come first, since a differing reply often only
// shows a differing field.
func (c *Checker) findings(d *difference) []accept.Finding {
	var others []accept.Finding
	paths := d.paths
	if f, failed := c.failureFinding(d); failed {
		others = append(others, f)
	} else if d.reply != nil {
		others = append(others, c.replyFinding(d.check(), &d.run.calls[d.at]))
	} else if d.warning == layoutWarning {
		paths = fieldNames(&gostate.TwinChanges{}, d.fields)
	} else if len(d.paths) == 0 {
		// No field differs, so the changes are those of package variables.
		for _, change := range d.fields {
			paths = append(paths, c.variableSubject(change.Field))
		}
	}
	return accept.Union(d.fieldFindings(paths), others...)
}

// fieldFindings returns a finding in the check of d for each distinct field among paths.
func (d *difference) fieldFindings(paths []string) (findings []accept.Finding) {
	for _, path := range paths {
		findings = accept.Union(findings, fieldFinding(d.check(), path))
	}
	return findings
}

// accepts reports whether a directive covers a reply or a failure after a snapshot.
func (c *Checker) accepts(f accept.Finding) bool {
	isAccepted := c.app.Accepted.Accepts(f)

	// The owner of an ordinary package has seen this loss and accepted it. The search must not then end undecided for
	// lack of evidence that snapshots keep anything (retention.go).
	if isAccepted && !c.isFSM {
		c.Counts.retention.kept, c.Counts.retention.observable = true, true
	}
	return isAccepted
}

// addFindings sets the findings, the cause and the suspects of v, which describes d. place is the line that has read
// the source, or "".
func (c *Checker) addFindings(v *runner.Failure, d *difference, place string) {
	// An ordinary package has few findings to accept: a field that differs is no violation there, and nondeterminism is
	// a violation only with a flag.
	if !c.isFSM {
		if f, failed := c.failureFinding(d); failed && d.warning == 0 {
			v.Findings = []accept.Finding{f}
		} else if d.reply != nil && d.warning == 0 && d.key.Problem == sequence.ProblemSnapshots {
			v.Findings = []accept.Finding{c.replyFinding(accept.Restore, &d.run.calls[d.at])}
		}
		return
	}

	v.Cause = place
	v.InGetter = c.isInGetter(d)
	v.Findings = c.findings(d)
	for i, f := range v.Findings {
		v.Findings[i].HidesDatabase = slices.Contains(c.databases, f.Subject)
	}

	// A suspect with shapes is provisional. resolveFieldDiffs replaces it once all shapes of its field are known.
	v.Suspects = d.fieldFindings(d.earlierPaths)
	for _, l := range d.suspects {
		v.Suspects = accept.Union(v.Suspects, accept.Finding{Check: d.check(), Subject: l.Subject, Shapes: l.Shape})
	}
}

// reportSnapshotViolation reports a difference in fields or a reply that a snapshot has caused. It returns whether that
// ends the trial, which for a raft.FSM needs a finding that is still wanted.
func (c *Checker) reportSnapshotViolation(d *difference) bool {
	isNew := !c.isFSM || c.chooseKey(d)
	c.report(d)
	return isNew
}

// chooseKey gives d the key of its first finding that is wanted, and reports whether there is such a finding.
func (c *Checker) chooseKey(d *difference) bool {
	return slices.ContainsFunc(c.findings(d), func(f accept.Finding) bool {
		d.key = c.snapshotKey(fmt.Sprint(f, d.isLive))
		return c.wanted(d.key)
	})
}

// reportViolation reports a violation of a twin, and returns whether that ends the twin. A raft.FSM may read one source
// in several commands. So its violations have a key for each field and reply, and its twin goes on past the keys that
// are known already.
func (j *judge) reportViolation(d *difference) bool {
	if !j.isFSM {
		j.report(d)
		return true
	}

	for _, f := range j.findings(d) {
		d.key = runner.NewKey(sequence.ProblemNondeterminism, j.Name, fmt.Sprintf("%d in %s", j.twin.source, f.Subject))
		if j.wanted(d.key) {
			j.report(d)
			return true
		}
	}
	return false
}
