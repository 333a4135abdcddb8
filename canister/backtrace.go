//go:build cgo

package canister

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// maxFrameName bounds a function's name in a backtrace, in bytes.
const maxFrameName = 400

// backtrace formats a trap's stack, given as function indices, with one function per line, innermost first. The text is
// only for the log and is not part of the outcome. The module's function names are read when it first traps.
func (m *Module) backtrace(frames []uint32) string {
	m.named.Do(func() { m.names = new(m.Program.ShownNames()) })
	names := *m.names
	var b strings.Builder
	var callee string
	for i := 0; i < len(frames); {
		index, times := frames[i], 0
		for ; i < len(frames) && frames[i] == index; i++ {
			times++
		}
		if int(index) >= len(names) { // a helper function that Prepare added; it is left out
			continue
		}

		// Go's wrapper of a method value stands for the method if that was inlined, and otherwise adds nothing.
		name, isWrapper := strings.CutSuffix(names[index], "-fm")
		if isWrapper && name == callee {
			continue
		}
		callee = name

		if name == "" {
			fmt.Fprintf(&b, "\nat function %d", index)
		} else {
			name = systemapi.CleanText(name[:min(len(name), maxFrameName)], maxFrameName)
			b.WriteString("\nat " + strings.ReplaceAll(name, "\n", " "))
		}
		if times > 1 {
			fmt.Fprintf(&b, " (%d times)", times)
		}
	}
	if len(frames) == maxFrames {
		fmt.Fprintf(&b, "\n(the innermost %d calls)", maxFrames)
	}
	return b.String()
}
