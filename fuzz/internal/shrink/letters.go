package shrink

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// replaceTextsByLetters replaces the strings in calls of Go programs by "a", "b" and so on, where the sequence still
// fails. The other passes shrink a string to "", which a reader would take for the cause of the failure.
func (s *shrinker) replaceTextsByLetters() {
	for i := 0; i < len(s.steps) && !s.exhausted(); i++ {
		for n := 0; i < len(s.steps) && s.isEditableGoCall(&s.steps[i]) && !s.exhausted(); n++ {
			texts := textsOf(s.steps[i].Arg)
			if n >= len(texts) {
				break
			}
			letter, found := s.unusedLetter()
			if !found {
				return
			}
			if old := texts[n]; len(old) != 1 || old[0] < 'a' || old[0] > 'z' {
				// Strings at other positions may be equal only because both were shrunk, such as a lock and its owner.
				// So first replace the string only at this position, and then everywhere.
				_ = s.replaceText(old, letter, n) || s.replaceText(old, letter, anyPosition) ||
					(len(old) == 0 && s.shiftLetters())
			}
		}
	}
}

// isEditableGoCall reports whether a step calls a Go program with an argument that the user has not prescribed.
func (s *shrinker) isEditableGoCall(step *sequence.Step) bool {
	if step.Action != sequence.Call || s.isPrescribed(step) {
		return false
	}
	app := s.target.App(step.Canister)
	return app != nil && app.IsGoPackage()
}

// anyPosition makes replaceText replace a string at every position.
const anyPosition = -1

// replaceText tries to replace the string old by a letter in all calls, and reports whether the sequence still fails.
// position restricts that to the nth string of each argument, counting from 0.
func (s *shrinker) replaceText(old []byte, letter byte, position int) bool {
	return s.tryEdit(func(steps []sequence.Step) {
		for i := range steps {
			if !s.isEditableGoCall(&steps[i]) {
				continue
			}
			n := -1
			steps[i].Arg = value.Rewrite(steps[i].Arg, func(p candid.Part, encoded []byte) []byte {
				if value.ClassOf(p.Type) != value.Text {
					return nil
				}
				n++
				if position != anyPosition && n != position || !bytes.Equal(value.Contents(value.Text, encoded), old) {
					return nil
				}
				return value.AppendContents(nil, value.Text, []byte{letter})
			})
		}
	})
}

// shiftLetters tries to replace "" by "a", and each letter by the next. This keeps the order of the strings, for a
// failure that needs "" only as the smallest one.
func (s *shrinker) shiftLetters() bool {
	return s.tryEdit(func(steps []sequence.Step) {
		for i := range steps {
			if s.isEditableGoCall(&steps[i]) {
				steps[i].Arg = value.Rewrite(steps[i].Arg, nextLetter)
			}
		}
	})
}

// nextLetter returns the encoded letter that follows a text, or nil if the value is neither "" nor a letter before "z".
func nextLetter(p candid.Part, encoded []byte) []byte {
	if value.ClassOf(p.Type) != value.Text {
		return nil
	}
	switch text := value.Contents(value.Text, encoded); {
	case len(text) == 0:
		return value.AppendContents(nil, value.Text, []byte{'a'})
	case len(text) == 1 && text[0] >= 'a' && text[0] < 'z':
		return value.AppendContents(nil, value.Text, []byte{text[0] + 1})
	}
	return nil
}

// textsOf returns the texts in a Candid message, in order.
func textsOf(message []byte) (texts [][]byte) {
	parts, _ := candid.Parts(nil, message) // other arguments have none
	for _, p := range parts {
		if value.ClassOf(p.Type) == value.Text {
			texts = append(texts, value.Contents(value.Text, message[p.Start:p.End]))
		}
	}
	return texts
}

// unusedLetter returns the first letter that is no text of any step.
func (s *shrinker) unusedLetter() (letter byte, found bool) {
	var used []byte
	for _, step := range s.steps {
		for _, text := range textsOf(step.Arg) {
			if len(text) == 1 {
				used = append(used, text[0])
			}
		}
	}
	for letter := byte('a'); letter <= 'z'; letter++ {
		if !slices.Contains(used, letter) {
			return letter, true
		}
	}
	return 0, false
}
