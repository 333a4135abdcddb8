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
	stackLine = regexp.MustCompile(`^(|goroutine \d+ .*:|\S+\(.*\)|created by \S+ in .*|\t\S+:\d+.*|\.\.\..* elided\.+)$`)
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
		start, stacks := findCrash(before)
		var trace []string
		// A concurrent query may have logged in between, and the trap may have only a part of a long message or stack.
		for i := start; i < len(before); i++ {
			switch {
			case i >= stacks && stackLine.MatchString(before[i]):
				trace = append(trace, before[i])
				replaced = append(replaced, i)
			case i < stacks && strings.Contains(text+"\n", before[i]+"\n"):
				replaced = append(replaced, i)
			}
		}
		if printed := p.userFrames(trace); len(printed) > len(frames) {
			frames = printed
		}
	}

	if len(frames) == 0 {
		return "", nil
	}
	return head + text + "\n" + strings.Join(frames, "\n"), replaced
}
