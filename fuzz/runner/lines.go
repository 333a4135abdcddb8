package runner

import (
	"go/scanner"
	"go/token"
	"math"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// StatementCoverage is the coverage of Go source, counted as by `go test -cover`.
type StatementCoverage struct {
	Reached int `json:"reached"`
	Total   int `json:"total"`
	// Percent has one decimal. It is 100 only if every statement was reached.
	Percent float64 `json:"percent"`
}

func (c *StatementCoverage) add(statements int, reached bool) {
	if c.Total += statements; reached {
		c.Reached += statements
	}
	if c.Percent = 100; c.Reached < c.Total {
		c.Percent = min(math.Round(1000*float64(c.Reached)/float64(c.Total))/10, 99.9)
	}
}

// FileCoverage is the coverage of one Go source file.
type FileCoverage struct {
	Name string
	StatementCoverage
	Lines []Line

	// blocks says for each block whether it was reached (see profileBlocks).
	blocks map[string]bool
}

// Line is a line of source.
type Line struct {
	Number int
	Text   string
	// Reached is set if the line has code that ran.
	Reached bool
	// Unreached is set if the line has code that did not run. A line may have both.
	Unreached bool
}

// addSource sets the coverage of a Go package's source. A build for line coverage has a function for each block of
// source, so addSource reads those functions, and removes them from c.Functions.
func (c *CanisterResult) addSource(files []gobuild.File) {
	if len(files) == 0 || len(c.Functions) == 0 {
		return
	}

	reached, ordinary := map[int]bool{}, c.Functions[:0]
	for _, f := range c.Functions {
		if id, ok := gobuild.BlockOf(f.Name); ok {
			reached[id] = f.Taken > 0
		} else {
			ordinary = append(ordinary, f)
		}
	}

	c.Functions, c.Statements = ordinary, new(StatementCoverage)
	for _, file := range files {
		for _, b := range file.Blocks {
			c.Statements.add(b.Statements, reached[b.ID])
		}
		c.Files = append(c.Files, newFileCoverage(file, reached))
	}
}

func newFileCoverage(file gobuild.File, reached map[int]bool) FileCoverage {
	f := FileCoverage{Name: file.Name, Lines: sourceLines(file, reached), blocks: profileBlocks(file, reached)}
	for _, b := range file.Blocks {
		f.add(b.Statements, reached[b.ID])
	}
	return f
}

// sourceLines returns the lines of a file with their coverage.
func sourceLines(file gobuild.File, reached map[int]bool) (lines []Line) {
	for text := range strings.Lines(string(file.Text)) {
		lines = append(lines, Line{Number: len(lines) + 1, Text: strings.TrimRight(text, "\r\n")})
	}

	blockAt := make([]*gobuild.Block, len(file.Text)+1)
	for i, b := range file.Blocks {
		for at := b.Start; at < b.End; at++ {
			blockAt[at] = &file.Blocks[i]
		}
	}

	// Only tokens mark a line, so comments do not. Nor do braces: the block of an if begins at its brace, so the line
	// of every condition that was never true would be partly unreached.
	var s scanner.Scanner
	positions := token.NewFileSet().AddFile("", -1, len(file.Text))
	s.Init(positions, file.Text, nil, 0)
	for pos, tok, _ := s.Scan(); tok != token.EOF; pos, tok, _ = s.Scan() {
		b := blockAt[positions.Offset(pos)]
		if b != nil && tok != token.LBRACE && tok != token.RBRACE && tok != token.SEMICOLON {
			l := &lines[positions.PositionFor(pos, false).Line-1]
			l.Reached, l.Unreached = l.Reached || reached[b.ID], l.Unreached || !reached[b.ID]
		}
	}
	return lines
}
