package callresult

import "strings"

// The build of a Go package replaces what a dependency lacks on wasip1 with code that traps. Such a trap says nothing
// about the program, so a test that meets one is undecided.

const missingStart, missingEnd = "reached ", ", which is missing on wasip1"

// MissingTrap returns the text of the trap that takes the place of name.
func MissingTrap(name string) string { return missingStart + name + missingEnd }

// Missing returns the reason why a test is undecided, if text quotes a MissingTrap. Otherwise it returns "".
func Missing(text string) string {
	before, _, found := strings.Cut(text, missingEnd)
	if !found {
		return ""
	}
	_, function, found := strings.CutLast(before, missingStart)
	if !found {
		return ""
	}
	return "the program " + missingStart + function + missingEnd
}
