package gotrap

import (
	"regexp"
	"strings"
)

var (
	// trapLine matches the engine's log line for a trap. Its groups are the engine's words, the trap and Wasm frames.
	trapLine = regexp.MustCompile(`(?s)^(trapped in canister_\S+: (?:growth was refused [^:]*: )?)(.*?)` +
		`((?:\nat \S+(?: \(\d+ times\))?)+(?:\n\(the innermost \d+ calls\))?)$`)
	// stackLine matches a line in a stack trace of the runtime.
	stackLine = regexp.MustCompile(`^(|goroutine \d+ .*:|(panic|\S+\.\S+)\(.*\)|created by \S+ in .*|` +
		`\t\S+:\d+.*|\.\.\..* elided\.+)$`)
)

// Event rewrites the log line of a trap with one source frame per line. It returns "" for other lines, and for a trap
// without such frames. before has the program's lines since its previous trap, without their line feeds. replaced has
// the indexes of those in which the runtime printed the same panic.
func (p Packages) Event(line string, before []string) (text string, replaced []int) {
	match := trapLine.FindStringSubmatch(line)
	if match == nil {
		return "", nil
	}
	head, trap, wasmFrames := match[1], match[2], match[3]
	text, frames := p.SplitTrap(trap)

	if strings.Contains(wasmFrames, "\nat runtime.fatal") {
		var trace []string
		trace, replaced = printedPanic(before, text)
		if printed := p.userFrames(trace); len(printed) > len(frames) {
			frames = printed
		}
	}

	if len(frames) == 0 {
		return "", nil
	}
	return head + text + "\n" + strings.Join(frames, "\n"), replaced
}

// printedPanic returns the stack trace of the panic at the end of a log, and the indexes of all its lines.
func printedPanic(log []string, message string) (trace []string, indexes []int) {
	// Each trace has one running goroutine. An earlier trace is the program's own, as from debug.PrintStack.
	first, next := 0, 0
	for i, line := range log {
		if goroutineHeader.MatchString(line) && strings.Contains(line, "[running") {
			first = next
			next = i + 1
		}
	}
	start, stacks := findCrash(log[first:])

	// A concurrent query may have logged in between, and the trap may have only a part of a long message or stack.
	for i := first + start; i < len(log); i++ {
		inStacks := i >= first+stacks
		isOfMessage := log[i] == "" || strings.Contains("\n"+message+"\n", "\n"+log[i]+"\n")
		switch {
		case inStacks && stackLine.MatchString(log[i]):
			trace = append(trace, log[i])
			indexes = append(indexes, i)
		case !inStacks && isOfMessage:
			indexes = append(indexes, i)
		}
	}
	return trace, indexes
}
