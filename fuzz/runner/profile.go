package runner

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// This file writes the coverage of a search in the format of go test -coverprofile, which go tool cover reads.

// lineStarts returns the offset of each line, and then that of the end.
func lineStarts(text []byte) []int {
	starts := []int{0}
	for line := range bytes.Lines(text) {
		starts = append(starts, starts[len(starts)-1]+len(line))
	}
	return starts
}

// profileBlocks reports for each block of a file whether it was reached. The key is the block's line in a cover profile
// without the count, such as "kv.go:7.2,9.3 2". reached is indexed by the IDs of the blocks.
func profileBlocks(file gobuild.File, reached map[int]bool) map[string]bool {
	starts := lineStarts(file.Text)
	position := func(offset int) string {
		line := min(sort.SearchInts(starts, offset+1), len(starts)-1) // the last block may end with the file
		return fmt.Sprintf("%d.%d", line, offset-starts[line-1]+1)
	}

	blocks := map[string]bool{}
	for _, b := range file.Blocks {
		blocks[fmt.Sprintf("%s:%s,%s %d", file.Name, position(b.Start), position(b.End), b.Statements)] = reached[b.ID]
	}
	return blocks
}

// CoverProfile returns the coverage of Go source in the format of go test -coverprofile, or nil if there is none.
func (r *Result) CoverProfile() []byte {
	// Several programs may share a package.
	reached := map[string]bool{}
	for _, c := range r.Canisters {
		for _, f := range c.Files {
			for block, ran := range f.blocks {
				reached[block] = reached[block] || ran
			}
		}
	}
	if len(reached) == 0 {
		return nil
	}

	profile := []byte("mode: set\n")
	for _, block := range slices.Sorted(maps.Keys(reached)) {
		count := 0
		if reached[block] {
			count = 1
		}
		profile = fmt.Appendf(profile, "%s %d\n", block, count)
	}
	return profile
}
