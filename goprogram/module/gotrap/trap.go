package gotrap

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Packages has the import paths of a program's packages outside the standard library.
type Packages []string

// A trap has the program's own text between the words of the engine and those of package guest. That text may resemble
// either, so this file reads a trap only from its two ends.

// explicitTrap matches the engine's words before a text of package guest.
var explicitTrap = regexp.MustCompile(`^(growth was refused [^:]*: )?canister trapped: `)

// These follow the frames of a message that is blocked, and of one that has called os.Exit.
const (
	blockedEnd = ": no other message runs until this one ends"
	exitEnd    = ": the message is undone, and the program goes on"
)

// SplitTrap separates the text of a trap from its frames, without those of the standard library and of package guest.
func (p Packages) SplitTrap(trap string) (text string, frames []string) {
	message := explicitTrap.ReplaceAllString(trap, "")
	isExplicit := message != trap
	if isExplicit && strings.HasPrefix(message, "panic: ") {
		return p.cutFrames(message)
	}

	for _, end := range []string{blockedEnd, exitEnd} {
		if rest, ok := strings.CutSuffix(trap, end); ok {
			text, frames = p.cutFrames(rest)
			return text + end, frames
		}
	}
	if isExplicit {
		return trap, nil
	}
	return p.splitCrash(trap)
}

// splitCrash is SplitTrap for a trap of the runtime, which has written to standard error.
func (p Packages) splitCrash(trap string) (text string, frames []string) {
	const separator = "; standard error: "
	reason, printed, _ := strings.Cut(trap, separator)
	lines := strings.Split(printed, "\n")
	start, stacks := findCrash(lines)

	switch {
	case start == len(lines):
		return trap, nil
	case strings.HasPrefix(lines[start], "panic: "):
		text = strings.Join(lines[start:stacks], "\n")
	default: // the cause of a fatal error precedes it
		text = reason + separator + strings.Join(lines[:stacks], "\n")
	}
	return strings.TrimRight(text, "\n"), p.userFrames(lines[stacks:])
}

// lastFrame matches a frame of package guest at the end of a text. Modules of release 0.4.0 name no function.
var lastFrame = regexp.MustCompile(`, (at [^\s,]+\.go:\d+(?: in ([^\s,]+))?)$`)

// cutFrames removes the frames from the end of a text.
func (p Packages) cutFrames(text string) (rest string, frames []string) {
	match := lastFrame.FindStringSubmatch(text)
	namesFunctions := match != nil && match[2] != ""

	for ; match != nil; match = lastFrame.FindStringSubmatch(text) {
		if function := match[2]; namesFunctions && !p.hasFunction(function) || !namesFunctions && function != "" {
			break
		}
		frames = append(frames, match[1])
		text = strings.TrimSuffix(text, match[0])
	}
	slices.Reverse(frames)
	return text, frames
}

// hasFunction reports whether a name such as leases.(*Locks).Renew belongs to one of the program's packages.
func (p Packages) hasFunction(name string) bool {
	name = strings.ReplaceAll(name, "%2e", ".")
	isIn := func(pkg string) bool { return strings.HasPrefix(name, path.Base(pkg)+".") }
	return isIn("main") || slices.ContainsFunc(p, isIn) // an inlined closure is named after its caller
}

// trapFrame matches a frame that package guest adds to the text of a trap: its place and its function.
var trapFrame = regexp.MustCompile(`, at ([^\s,]+\.go:\d+) in ([^\s,:]+)`)

// closureSuffix matches the numbers in the name of a closure, which the native judge leaves out too.
var closureSuffix = regexp.MustCompile(`(\.(func|gowrap|deferwrap)?\d+|-range\d+)+$`)

// OwnFrames returns the innermost function of the packages in the text of a trap, and all their lines.
func (p Packages) OwnFrames(text string) (function string, lines []string) {
	for _, frame := range trapFrame.FindAllStringSubmatch(text, -1) {
		pkg, name, _ := strings.Cut(frame[2], ".")
		isNamed := func(own string) bool { return path.Base(own) == strings.ReplaceAll(pkg, "%2e", ".") }
		if slices.ContainsFunc(p, isNamed) {
			function = cmp.Or(function, closureSuffix.ReplaceAllString(name, ""))
			lines = append(lines, frame[1])
		}
	}
	return function, lines
}
