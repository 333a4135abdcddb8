package trace

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
	"unicode/utf8"
)

// maxWidth is the number of characters at which Brief cuts a line.
const maxWidth = 400

// Line is an event, such as the end of a call or a line of a log.
type Line struct {
	At  time.Duration
	Who string
	// Call is a call or the text of a note. Result is "" for a note.
	Call   string
	Result string `json:",omitempty"`
	// Remark follows the result. Lines that differ only in it count as equal.
	Remark string `json:",omitempty"`
	// IsMinor is set for queries and logs, which may be folded with similar lines.
	IsMinor bool `json:",omitempty"`
	// IsKey is set for faults and their effects. They are the last to be omitted, and such a note is never folded.
	IsKey bool `json:",omitempty"`
}

// List is the events of a run, oldest first.
type List struct {
	Lines []Line
	// Dropped counts the earlier events, which were not kept.
	Dropped int `json:",omitempty"`
	// ByCaller is set if the lines are the callers' view. Otherwise they are in the order of the log.
	ByCaller bool `json:",omitempty"`
}

// row is a line with those that are folded into it.
type row struct {
	Line
	count     int
	until     time.Duration
	isSimilar bool // they are not all equal
}

// Whole returns a paragraph with every line, or none if there is no line.
func (l List) Whole() []string {
	rows := make([]row, len(l.Lines))
	for i, line := range l.Lines {
		rows[i] = row{Line: line, count: 1}
	}
	return l.paragraph(rows, func(int) bool { return true }, func(text string) string { return text })
}

// Brief returns a paragraph of at most the given number of lines, which must be at least 4.
func (l List) Brief(most int) []string {
	// The order of the log is the evidence against a program. So there a new call ends all repeats, if that fits.
	foldings := []folding{equalInStretch, equal, similar}
	if l.ByCaller {
		foldings = foldings[1:]
	}

	var rows []row
	for _, f := range foldings {
		rows = f.apply(l.Lines)
		if text := l.paragraph(rows, func(int) bool { return true }, oneLine); len(text) <= most {
			return text
		}
	}

	// The cause is near a fault or near the end.
	distances := distancesOf(rows)
	near := func(limit int) []string {
		return l.paragraph(rows, func(i int) bool { return distances[i] < limit }, oneLine)
	}
	if limit := sort.Search(most, func(n int) bool { return len(near(n+1)) > most }); limit > 1 {
		return near(limit)
	}
	const frame = 3 // the heading, the note of the omitted lines, and the blank line
	return l.paragraph(rows, func(i int) bool { return i >= len(rows)-(most-frame) }, oneLine)
}

// distancesOf returns the distance of each row from the nearest key line, or from the last.
func distancesOf(rows []row) []int {
	distances := make([]int, len(rows))
	for i := len(rows) - 2; i >= 0; i-- {
		if !rows[i].IsKey {
			distances[i] = distances[i+1] + 1
		}
	}
	for i := 1; i < len(rows); i++ {
		distances[i] = min(distances[i], distances[i-1]+1)
	}
	return distances
}

// paragraph returns a heading, the rows for which isShown returns true, and a blank line.
func (l List) paragraph(rows []row, isShown func(i int) bool, format func(string) string) []string {
	if len(rows) == 0 {
		return nil
	}
	text, width := []string{"calls, in the order of the log:"}, 0
	if l.ByCaller {
		text[0] = "what each caller saw:"
		width = len(slices.MaxFunc(rows, func(a, b row) int { return len(a.Who) - len(b.Who) }).Who)
	}

	omitted := l.Dropped
	for i, r := range rows {
		if !isShown(i) {
			omitted += r.count
			continue
		}
		if omitted > 0 {
			text = append(text, fmt.Sprintf("… %d left out", omitted))
			omitted = 0
		}
		text = append(text, fmt.Sprintf("%7.3fs  %-*s  %s%s", r.At.Seconds(), width, r.Who, format(r.text()), r.repeats()))
	}
	return append(text, "")
}

func (l Line) text() string {
	if l.Result == "" {
		return l.Call + l.Remark
	}
	return l.Call + " → " + l.Result + l.Remark
}

func (r row) repeats() string {
	switch {
	case r.count == 1:
		return ""
	case r.isSimilar:
		return fmt.Sprintf("  [and %d similar, until %.3fs]", r.count-1, r.until.Seconds())
	}
	return fmt.Sprintf("  [%d times, until %.3fs]", r.count, r.until.Seconds())
}

// oneLine returns text without its line ends, and cut at maxWidth.
func oneLine(text string) string {
	text = strings.ReplaceAll(text, "\n", `\n`)
	if utf8.RuneCountInString(text) > maxWidth {
		return fmt.Sprintf("%.*s…", maxWidth, text)
	}
	return text
}

// Cut returns at most the given number of lines, which must be at least 3: the first and the last ones.
func Cut(lines []string, most int) []string {
	if len(lines) <= most {
		return lines
	}
	last := (most - 1) / 3
	first := most - 1 - last
	note := fmt.Sprintf("… %d left out", len(lines)-first-last)
	return slices.Concat(lines[:first], []string{note}, lines[len(lines)-last:])
}
