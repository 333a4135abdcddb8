package stub

import (
	"bytes"
	"cmp"
	"go/token"
	"slices"
)

// edit replaces the bytes from start to end of a file with text.
type edit struct {
	start, end int
	text       string
}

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
