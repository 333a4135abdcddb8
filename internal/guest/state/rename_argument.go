package state

import (
	"bytes"
	"fmt"

	"github.com/lockstep-raft/lockstep/internal/guest/rename"
)

// ArgumentNames says how the decoding of New's argument has treated the names of fields.
type ArgumentNames struct {
	// Former has the former names by which the argument has given data to fields.
	Former []string
	// Follows reports whether the fields that the argument has under a name were read through a tag.
	Follows func(name string) bool
}

// NoteArgument must be called directly after NewBaseline, if New's argument was decoded.
func (b *Baseline) NoteArgument(names ArgumentNames) { b.argumentNames = names }

// checkArgumentNames refuses an upgrade that no longer follows a former name in New's argument. That is stored as it
// was sent, so it keeps its names when the state has long got the new ones.
func (l *loader) checkArgumentNames() {
	follows := l.start.argumentNames.Follows
	if follows == nil || !bytes.Equal(l.argument, l.start.argument) {
		return
	}

	for _, name := range l.ties.annex.argumentNames {
		if !follows(name) {
			l.refuseLosses(loss{kind: other, name: "New." + name, detail: fmt.Sprintf("the stored argument of New "+
				"still has the old name %s, and no tag says which field that is now: keep %s, or pass --arg", name,
				rename.Tag(name))})
		}
	}
}
