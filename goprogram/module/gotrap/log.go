package gotrap

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// engineTrap matches the line that the engine logs after a trap. It repeats the result, and adds Wasm frames.
	engineTrap = regexp.MustCompile(`^[a-z -]+ in canister_(update|query|init|pre_upgrade|post_upgrade)`)
	// crash matches the first line of what the runtime prints as it ends, as for a panic on another goroutine.
	crash = regexp.MustCompile(`^(panic|fatal error): `)
	// goroutineHeader begins each stack that follows. It may end with the goroutine's profiler labels.
	goroutineHeader = regexp.MustCompile(`^goroutine \d+ .*\[.*\]( \{.*\})?:$`)
)

// SplitLog returns the program's own lines. If the runtime has printed stacks before a trap, it also returns their
// frames, of which the trap's text may have only a part.
func (p Packages) SplitLog(texts []string) (log, frames []string) {
	crashed := false
	for _, text := range texts {
		if engineTrap.MatchString(text) {
			// The runtime prints no stacks for a trap of package guest or for os.Exit.
			_, trap, _ := strings.Cut(text, ": ")
			crashed = !explicitTrap.MatchString(trap) && !strings.Contains(trap, exitEnd)
			continue
		}
		log = append(log, strings.Split(text, "\n")...)
	}
	log = slices.DeleteFunc(log, func(line string) bool { return line == "" })

	start, stacks := findCrash(log)
	if !crashed || stacks == len(log) {
		return log, nil
	}
	return log[:start], p.userFrames(log[stacks:])
}

// findCrash returns the indexes of the lines at which the runtime's last message and its stacks begin. Each is
// len(lines) if there is no such line.
func findCrash(lines []string) (start, stacks int) {
	// The runtime indents the further lines of a panic's text, so none of those matches.
	for i, line := range slices.Backward(lines) {
		if !crash.MatchString(line) {
			continue
		}
		if n := slices.IndexFunc(lines[i:], goroutineHeader.MatchString); n >= 0 {
			return i, i + n
		}
		return i, len(lines)
	}

	// The message was cut, or it continues a line of the program's.
	if i := slices.IndexFunc(lines, goroutineHeader.MatchString); i >= 0 {
		return i, i
	}
	return len(lines), len(lines)
}

// userFrames returns the frames of the user's packages and libraries in a stack trace of the runtime. A frame there has
// two lines: the function with its arguments, and then its place.
func (p Packages) userFrames(trace []string) (frames []string) {
	for i := 0; i+1 < len(trace); i++ {
		function, _, _ := strings.Cut(strings.TrimPrefix(trace[i], "created by "), " in goroutine")
		isIn := func(pkg string) bool { return strings.HasPrefix(strings.ReplaceAll(function, "%2e", "."), pkg+".") }
		if !slices.ContainsFunc(p, isIn) {
			continue
		}

		if strings.HasSuffix(function, ")") {
			function = function[:max(0, strings.LastIndexByte(function, '('))]
		}
		place, _, _ := strings.Cut(strings.TrimSpace(trace[i+1]), " +0x")
		frames = append(frames, "at "+path.Base(place)+" in "+path.Base(function))
	}
	return frames
}
