package record

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The limits of one step, in lines, and of one line, in bytes.
const (
	maxDetails   = 12
	maxLogLines  = 10
	maxLineBytes = 400
)

func shortened(line string) string {
	if len(line) <= maxLineBytes {
		return line
	}
	return strings.ToValidUTF8(line[:maxLineBytes], "") + "…"
}

// limited returns the first n lines, shortened, and a line that counts the others.
func limited(lines []string, n int, noun string) (kept []string) {
	for _, line := range lines[:min(len(lines), n)] {
		kept = append(kept, shortened(line))
	}
	if more := len(lines) - n; more > 0 {
		kept = append(kept, "… "+display.Count(uint64(more), "more "+noun))
	}
	return kept
}

// trapFrame matches a frame that package guest adds to a trap's text. Modules of release 0.4.0 name no function.
var trapFrame = regexp.MustCompile(`, (at [^ ,]+\.go:\d+(?: in [^ ,]*[^ ,:])?)`)

var (
	// engineTrap matches the line that the engine logs after a trap. It repeats the result, and adds Wasm frames.
	engineTrap = regexp.MustCompile(`^[a-z -]+ in canister_(update|query|init|pre_upgrade|post_upgrade)`)
	// crash matches the first line of what the runtime prints as it ends, as for a panic on another goroutine.
	crash = regexp.MustCompile(`^(panic|fatal error): `)
	// goroutineHeader begins each stack that follows.
	goroutineHeader = regexp.MustCompile(`^goroutine \d+ .*\[.*\]:$`)
)

// splitTrap separates the text of a trap from its frames, without those of the standard library and of package guest.
func (p *program) splitTrap(trap string) (text string, frames []string) {
	// The engine's words about the trap come first.
	if i := strings.Index(trap, "panic: "); i >= 0 {
		trap = trap[i:]
	}

	lines := strings.Split(trap, "\n")
	if start := slices.IndexFunc(lines, goroutineHeader.MatchString); start >= 0 {
		return strings.TrimSpace(strings.Join(lines[:start], "\n")), p.userFrames(lines[start:])
	}
	for _, match := range trapFrame.FindAllStringSubmatch(trap, -1) {
		frames = append(frames, match[1])
	}
	return trapFrame.ReplaceAllString(trap, ""), frames
}

// splitLog returns the program's own lines. If the runtime has printed stacks before a trap, it also returns their
// frames, of which the trap's text may have only a part.
func (p *program) splitLog(texts []string) (log, frames []string) {
	trapped := false
	for _, text := range texts {
		if engineTrap.MatchString(text) {
			trapped = true
			continue
		}
		log = append(log, strings.Split(text, "\n")...)
	}
	log = slices.DeleteFunc(log, func(line string) bool { return line == "" })

	start := slices.IndexFunc(log, goroutineHeader.MatchString)
	if start < 0 || !trapped {
		return log, nil
	}
	if first := slices.IndexFunc(log[:start], crash.MatchString); first >= 0 {
		start = first
	}
	return log[:start], p.userFrames(log[start:])
}

// userFrames returns the frames of the user's packages and libraries in a stack trace of the runtime. A frame there has
// two lines: the function with its arguments, and then its place.
func (p *program) userFrames(trace []string) (frames []string) {
	for i := 0; i+1 < len(trace); i++ {
		function, _, _ := strings.Cut(strings.TrimPrefix(trace[i], "created by "), " in goroutine")
		isIn := func(pkg string) bool { return strings.HasPrefix(strings.ReplaceAll(function, "%2e", "."), pkg+".") }
		if !slices.ContainsFunc(p.packages, isIn) {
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
