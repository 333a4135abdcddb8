package runner

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The native search of a raft.FSM reports which statements below Apply it has never run. This file sums the coverage of
// blocks, and merges the unreached ones into places to show.

// Place is a range of lines in one function.
type Place struct {
	// File is relative to the root of its module.
	File       string `json:"file"`
	FirstLine  int    `json:"first_line"`
	LastLine   int    `json:"last_line"`
	Function   string `json:"function"`
	Statements int    `json:"statements"`
}

// String returns a text such as "kv/fsm.go:7-12 in FSM.expire (4 statements)".
func (p Place) String() string {
	lines := fmt.Sprint(p.FirstLine)
	if p.LastLine > p.FirstLine {
		lines += fmt.Sprint("-", p.LastLine)
	}
	return display.OneLine(fmt.Sprintf("%s:%s in %s (%s)", p.File, lines, p.Function,
		display.Count(uint64(p.Statements), "statement")))
}

// Block is the coverage of a gobuild.Block.
type Block struct {
	Place
	Reached bool `json:"reached,omitempty"`
}

// SetCoverage sets the coverage of the code below a native machine's Apply. reached is indexed by the IDs of the
// blocks.
func (c *CanisterResult) SetCoverage(files []gobuild.File, reached map[int]bool) {
	for _, file := range files {
		c.Files = append(c.Files, newFileCoverage(file, reached))

		starts := lineStarts(file.Text)
		for _, b := range file.Blocks {
			place := Place{File: file.Path, Function: b.Function, Statements: b.Statements,
				FirstLine: sort.SearchInts(starts, b.Start+1), LastLine: sort.SearchInts(starts, b.End+1)}
			c.Blocks = append(c.Blocks, Block{Place: place, Reached: reached[b.ID]})
		}
	}
	c.Statements, c.Unreached = SumBlocks(c.Blocks)
}

// SumBlocks returns the coverage of blocks, which must be in the order of the source, and the places that were not
// reached, the largest first. Consecutive unreached blocks in one function form one place. Both results are nil if
// there are no blocks.
func SumBlocks(blocks []Block) (sum *StatementCoverage, unreached []Place) {
	if len(blocks) == 0 {
		return nil, nil
	}

	sum = new(StatementCoverage)
	var open *Place
	for _, b := range blocks {
		sum.add(b.Statements, b.Reached)
		switch {
		case b.Reached:
			open = nil
		case b.Statements == 0:
		case open != nil && open.File == b.File && open.Function == b.Function:
			open.LastLine = b.LastLine
			open.Statements += b.Statements
		default:
			unreached = append(unreached, b.Place)
			open = &unreached[len(unreached)-1]
		}
	}

	slices.SortStableFunc(unreached, func(a, b Place) int { return cmp.Compare(b.Statements, a.Statements) })
	return sum, unreached
}

// CoverageLines describes the results of SumBlocks: the share, and then the largest places.
func CoverageLines(sum *StatementCoverage, unreached []Place) []string {
	const shown = 5
	lines := []string{fmt.Sprintf("%.1f%% of statements below Apply reached (%d of %d)", sum.Percent, sum.Reached,
		sum.Total)}
	if len(unreached) > 0 {
		lines[0] += ". Never reached:"
	}

	for _, p := range unreached[:min(shown, len(unreached))] {
		lines = append(lines, p.String())
	}
	if more := len(unreached) - shown; more > 0 {
		lines = append(lines, "and "+display.Count(uint64(more), "more place")+" in the report")
	}
	return lines
}
