package stub

import (
	"bytes"
	"cmp"
	"go/token"
	"slices"
)

// edit is a change to the text of a file. A pass of Complete collects its edits, and applies them together, so that the
// positions of its errors stay valid.
type edit struct {
	// start is the offset of the first byte to replace.
	start int
	// end is the offset after the last byte to replace.
	end int
	// text takes the place of those bytes.
	text string
}

// replace records an edit, which the next check applies.
func (c *completion) replace(start, end token.Pos, text string) {
	file := c.fset.File(start)
	c.edits[file.Name()] = append(c.edits[file.Name()], edit{file.Offset(start), file.Offset(end), text})
}

// apply returns the edited source. Of overlapping edits, only the outermost one applies.
func apply(source []byte, edits []edit) (out []byte) {
	slices.SortStableFunc(edits, func(a, b edit) int {
		return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(b.end, a.end))
	})

	done := 0
	for _, e := range edits {
		if e.start < done {
			continue
		}
		out = append(append(out, source[done:e.start]...), e.text...)

		// The following code keeps its line numbers.
		out = append(out, bytes.Repeat([]byte("\n"), bytes.Count(source[e.start:e.end], []byte("\n")))...)
		done = e.end
	}
	return append(out, source[done:]...)
}
