package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// conclude derives the judgement and its sentence from the findings. It sets v.Untested.
func (s *Suite) conclude(v *Verdict) (verdict.Verdict, wording.Text) {
	broken, open := s.violations(v), s.doubts(v)
	j, reasons := Grounds{Broken: wording.Strings(broken), Open: wording.Strings(open)}.Judge()
	v.Untested = j == verdict.Undecided && len(open) == s.untested(v)

	switch j {
	case verdict.Agreed:
		return j, wording.Verbatim(s.agreed(v))
	case verdict.Violation:
		return j, wording.Format("VIOLATION: %s.", wording.Within(reasons, broken...))
	}
	return j, wording.Format("UNDECIDED: %s.", wording.Within(reasons, open...))
}

// violations describes the violation that was found first and counts the others. It sets v.Leading to that violation's
// checker.
func (s *Suite) violations(v *Verdict) []wording.Text {
	found := uint64(0)
	for _, f := range v.Findings {
		if f.State == Broken {
			found++
		}
	}
	if found == 0 {
		return nil
	}
	leading := s.leading(v)
	v.Leading = leading.Checker
	text := leading.String()
	if found > 1 {
		text += fmt.Sprintf(" (%s found too)", plural.Irregular(found-1, "more violation was", "more violations were"))
	}
	return []wording.Text{wording.Within(text, leading.text())}
}

// doubts returns the reasons why the run is undecided.
func (s *Suite) doubts(v *Verdict) (open []wording.Text) {
	if s.early != "" {
		open = append(open, wording.Format("the run ended early: %s", earlyText(s.early)))
	}
	for i := range v.Findings {
		f := &v.Findings[i]
		if f.State == Open || f.State == Unseen && s.required(f.Checker) {
			open = append(open, wording.Format("%s: %s", f.Checker, wording.Of(v, f.Reason)))
		}
	}

	for _, why := range []wording.Text{wording.Verbatim(s.missing), nothingDone(v.Calls), s.onlyErrors(v.Calls)} {
		if len(why) > 0 {
			open = append(open, why)
			break
		}
	}
	if s.early != "" && len(open) == 1 {
		open[0] = wording.Format("%s, and everything held until then", open[0])
	}
	return open
}

// earlyText splits the text of an Ended event. A simulation that gives up on a slow method begins it with the method's
// title in quotes, and the rest is its advice.
func earlyText(early string) wording.Text {
	title, advice, isSlow := strings.Cut(early, `" keeps using up `)
	if !isSlow || !strings.HasPrefix(title, `"`) {
		return wording.Verbatim(early)
	}
	return wording.Format(`"%s" keeps using up %s`, wording.Method(title[1:]), wording.Words(advice))
}

// untested counts the doubts that are due to a run that tested too little.
func (s *Suite) untested(v *Verdict) (n int) {
	if s.missing == "" && len(s.onlyErrors(v.Calls)) > 0 { // another seed generates other arguments
		n++
	}
	for i, r := range s.checkers {
		c, isCommand := r.checker.(*command)
		if v.Findings[i].State == Open && (r.name == faultsFired || isCommand && c.ended.Outcome == history.Unknown) {
			n++
		}
	}
	return n
}

// leading returns the violation that was found first. v must contain at least one.
func (s *Suite) leading(v *Verdict) *Violation {
	if s.first != nil {
		return s.first
	}
	return v.Findings[slices.IndexFunc(v.Findings, func(f Finding) bool { return f.State == Broken })].Violation
}

func (s *Suite) required(name string) bool {
	for _, e := range registry {
		if e.name == name {
			return e.required
		}
	}
	return false
}

// agreed returns the verdict sentence for a run in which all checks passed.
func (s *Suite) agreed(v *Verdict) string {
	struck, held := 0, 0
	for _, f := range v.Faults {
		if f.Struck > 0 {
			struck++
		}
	}
	var excused []string
	commanded, faults := "", plural.Of(len(v.Faults), "fault")
	for _, f := range v.Findings {
		if f.Checker == Command {
			// The command's reason counts a fault once for each repetition of the plan.
			commanded, faults = f.Reason+"; ", "the plan's "+faults
		}
		switch f.State {
		case Held:
			held++
		case Excused:
			excused = append(excused, f.Checker)
		}
	}
	text := fmt.Sprintf("AGREED: %s%s had the same root after every one of %s; %s, %d with an unknown outcome; %d of %s had an effect; %s held",
		commanded, plural.Of(s.cfg.Header.Replicas, "replica"),
		plural.Of(s.truth.span(v.Totals.Rounds), "round"),
		plural.Irregular(v.Totals.OK, "call was answered", "calls were answered")+failures(v.Calls), v.Totals.Unknown,
		struck, faults, plural.Of(held, "check"))
	if len(excused) > 0 {
		text = strings.Replace(text, "had the same root after every one of", "ran", 1)
		text += fmt.Sprintf("; the plan exceeds what a cluster must survive, and a failure that it allows occurred: %s",
			strings.Join(excused, ", "))
	}
	text += s.restores.words()
	if n := s.truth.Newest() - v.Totals.Rounds; n > 0 {
		text += "; " + plural.Irregular(n, "later round was", "later rounds were") + " still under way"
	}
	text += "." + NoneReplied(v.Calls) + v.Successes.Sentence()
	for _, note := range skippedSteps(v) {
		text += " " + note
	}
	return text
}

// skippedSteps returns a sentence for each check that has left out steps.
func skippedSteps(v *Verdict) (notes []string) {
	for _, f := range v.Findings {
		if strings.HasPrefix(f.Reason, skippedPrefix) {
			notes = append(notes, f.Reason+".")
		}
	}
	return notes
}
