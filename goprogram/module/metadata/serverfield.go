package metadata

import (
	"path"
	"slices"
	"strings"
)

// ServerField is a field of a raft.FSM that its server can set, and that a guessed creation may therefore leave nil.
type ServerField struct {
	// Path leads from the machine to the field, as in "hooks.onChange".
	Path string
	Uses []NilUse
}

// NilUse is a place that panics if a field is nil.
type NilUse struct {
	// Lines has the user's innermost frames, each as "store.go:12".
	Lines []string
	// Panic is a part of the panic's text.
	Panic string `json:",omitempty"`
}

// Explains reports whether a nil in f would cause a panic with this text at these lines of the user's, which begin with
// the innermost and may have directories.
func (f *ServerField) Explains(text string, lines []string) bool {
	isSame := func(wanted, line string) bool { return wanted == path.Base(line) }
	return slices.ContainsFunc(f.Uses, func(use NilUse) bool {
		innermost := lines[:min(len(lines), len(use.Lines))]
		return strings.Contains(text, use.Panic) && slices.EqualFunc(use.Lines, innermost, isSame)
	})
}

// UnsetAdvice returns the advice for a panic on the ServerField with a path.
func UnsetAdvice(field string) string {
	return "The machine's creation was guessed, and left " + field + " nil. " +
		"If your server sets it before Raft starts, do so in func lockstepFSM too."
}

// UnsetCaveat is like UnsetAdvice, but returns a clause for the verdict.
func UnsetCaveat(field string) string {
	return "calls that need " + field + " were not judged, since the guessed creation left it nil " +
		"(set it in lockstepFSM)"
}
