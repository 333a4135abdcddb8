package state

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
)

// ArgumentNames says how the decoding of New's argument has treated the names of fields. Its fields are as in
// codec.Names.
type ArgumentNames struct {
	Renamed []string
	Follows func(renamed string) bool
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

	for _, renamed := range l.ties.annex.argumentNames {
		if follows(renamed) {
			continue
		}
		r := rename.ParseInArgument(renamed)
		detail := fmt.Sprintf("the stored argument of New still has the old name %s for %s, and no tag says so: keep %s, "+
			"or pass --arg", r.Former, r.Current, rename.Tag(r.Former))
		if strings.EqualFold(r.Former, r.Current) { // no tag may give a field its own name
			detail = fmt.Sprintf("the stored argument of New no longer reaches %s, which has another name or place in "+
				"JSON: pass --arg", r.Current)
		}
		l.refuseLosses(loss{kind: other, name: "New." + r.Former, detail: detail})
	}
}
