package runner

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Summary is the reason for a verdict, as a list of clauses. A terminal gives each clause a line. A pipe and JSON get
// the clauses joined, in a form that scripts match. No method changes a Summary in place.
type Summary []Clause

// Clause is a part of a Summary. Its text has no full stop, and its control codes are escaped.
type Clause struct {
	Role Role
	Text wording.Text
}

// Role says how a clause continues a Summary.
type Role int

const (
	// Reason is a reason for the verdict.
	Reason Role = iota
	// Sentence begins a further sentence, such as advice.
	Sentence
	// Caveat names something that a pass has skipped or guessed.
	Caveat
	// TwinCaveat is a Caveat from package twin. The sentences of twins have commas, so semicolons set it off.
	TwinCaveat
)

// joints has the words before the first clause of a role, and before each clause of that role that follows it.
var joints = [...]struct{ first, further string }{
	Reason:     {first: "; ", further: "; "},
	Sentence:   {first: ". ", further: ". "},
	Caveat:     {first: ", but ", further: ", and "},
	TwinCaveat: {first: "; but ", further: "; "},
}

// IsCaveat reports whether c weakens a pass.
func (c Clause) IsCaveat() bool { return c.Role == Caveat || c.Role == TwinCaveat }

// Say returns a summary of one Reason. Its arguments are those of wording.Format.
func Say(format string, args ...any) Summary {
	return Summary{{Role: Reason, Text: wording.Format(format, args...).Escaped()}}
}

// Clauses returns a verbatim clause for each text.
func Clauses(role Role, texts ...string) (s Summary) {
	for _, text := range texts {
		s = append(s, Clause{Role: role, Text: wording.Verbatim(text).Escaped()})
	}
	return s
}

// And returns s followed by other summaries.
func (s Summary) And(others ...Summary) Summary { return slices.Concat(s, slices.Concat(others...)) }

// But returns s followed by a Caveat.
func (s Summary) But(format string, args ...any) Summary {
	return s.And(Say(format, args...).As(Caveat))
}

// Then returns s followed by a Sentence.
func (s Summary) Then(format string, args ...any) Summary {
	return s.And(Say(format, args...).As(Sentence))
}

// As returns s, which must not be empty, with another role for its first clause.
func (s Summary) As(role Role) Summary { return Summary{{Role: role, Text: s[0].Text}}.And(s[1:]) }

// Wording joins the clauses.
func (s Summary) Wording() (text wording.Text) {
	for i, c := range s {
		joint := joints[c.Role].first
		if i == 0 {
			joint = ""
		} else if s[i-1].Role == c.Role {
			joint = joints[c.Role].further
		}
		text = wording.Concat(text, wording.Verbatim(joint), c.Text)
	}
	return text
}

// String returns the stored spelling of Wording.
func (s Summary) String() string { return s.Wording().String() }
