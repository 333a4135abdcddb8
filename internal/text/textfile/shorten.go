package textfile

import (
	"fmt"
	"strings"
)

// Shorten returns text, or its first most characters and an ellipsis if it is longer.
func Shorten(text string, most int) string {
	for i := range text {
		if most--; most < 0 {
			return text[:i] + "…"
		}
	}
	return text
}

// Abridge returns text without the middle of each line that has more than the given number of bytes. An error names
// its place at the start of a line and its reason at the end, and quotes the input between them.
func Abridge(text string, most int) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if len(line) <= most {
			continue
		}
		start, end := strings.ToValidUTF8(line[:most/4], ""), strings.ToValidUTF8(line[len(line)-most/4:], "")
		lines[i] = fmt.Sprintf("%s… (%d bytes left out) …%s", start, len(line)-len(start)-len(end), end)
	}
	return strings.Join(lines, "\n")
}
