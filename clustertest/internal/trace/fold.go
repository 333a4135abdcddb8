package trace

import (
	"regexp"
	"strings"
)

// minRepeats is the least number of lines that are folded. A call that is made twice is more often the bug than a poll.
const minRepeats = 3

// folding says which lines count as repeats. Each folds more than the one before.
type folding int

const (
	// equalInStretch is like equal, but every line that is not folded ends all repeats.
	equalInStretch folding = iota
	// equal folds a caller's equal calls while their result stays the same.
	equal
	// similar also folds the minor lines of a caller that differ only in their arguments, results and numbers.
	similar
)

// subject identifies the lines that may be folded together.
type subject struct{ who, call string }

var digits = regexp.MustCompile(`\d+`)

// keys returns the subject of a line, and the text that its repeats must have too.
func (f folding) keys(l Line) (s subject, result string) {
	if f != similar || !l.IsMinor {
		return subject{who: l.Who, call: l.Call}, l.Result
	}
	method := l.Call
	if l.Result != "" {
		method, _, _ = strings.Cut(method, "(")
	}
	return subject{who: l.Who, call: digits.ReplaceAllString(method, "0")}, ""
}

// apply folds lines. The last one stays by itself, since it is the failure.
func (f folding) apply(lines []Line) (rows []row) {
	leaders := f.leaders(lines, func(int) bool { return false })
	if f == equalInStretch {
		alone, sizes := leaders, sizesOf(leaders)
		leaders = f.leaders(lines, func(i int) bool { return sizes[alone[i]] < minRepeats })
	}

	sizes, rowOf := sizesOf(leaders), map[int]int{}
	for i, l := range lines {
		if first := leaders[i]; first != i && sizes[first] >= minRepeats {
			r := &rows[rowOf[first]]
			r.count++
			r.until = l.At
			r.isSimilar = r.isSimilar || r.Call != l.Call || r.Result != l.Result
			continue
		}
		rowOf[i] = len(rows)
		rows = append(rows, row{Line: l, count: 1})
	}
	return rows
}

// leaders returns, for each line, the index of the first line of its repeats.
func (f folding) leaders(lines []Line, endsAll func(i int) bool) []int {
	type repeat struct {
		first  int
		result string
	}
	open := map[subject]repeat{}

	leaders := make([]int, len(lines))
	for i, l := range lines {
		if endsAll(i) {
			clear(open)
		}
		s, result := f.keys(l)
		leaders[i] = i
		switch r, isOpen := open[s]; {
		case (l.IsKey && l.Result == "") || i == len(lines)-1:
			delete(open, s)
		case isOpen && r.result == result:
			leaders[i] = r.first
		default:
			open[s] = repeat{first: i, result: result}
		}
	}
	return leaders
}

// sizesOf returns the number of lines that each line leads.
func sizesOf(leaders []int) []int {
	sizes := make([]int, len(leaders))
	for _, first := range leaders {
		sizes[first]++
	}
	return sizes
}
