package record

import "github.com/lockstep-raft/lockstep/internal/text/display"

// The limits of one step, in lines, and of one line, in bytes.
const (
	maxDetails   = 12
	maxLogLines  = 10
	maxLineBytes = 400
)

func shortened(line string) string { return display.Truncated(line, maxLineBytes) }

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
