package gobuild

import (
	"fmt"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// readAccept reads the text after a //lockstep:accept. That directive names a finding that tests are not to report, and
// gives the user's reason.
func (r *directiveReader) readAccept(d *directives, pos token.Pos, text string) {
	directive, err := accept.Parse(text)
	switch {
	case err != nil:
		r.refuse(pos, "%v", err)
		return
	case !r.isFSM && !r.ForHost && (!directive.Check.IsOrdinary() || directive.Shapes != 0):
		// The module is an ordinary package, not a raft.FSM. It can have findings of only some checks, the ordinary
		// ones, such as a runtime error. Shapes, such as "lost", describe only differences in a raft.FSM's memory.
		r.warn(pos, "//lockstep:accept has no effect here: it is for a finding about a raft.FSM")
		return
	case directive.Reason == accept.Placeholder:
		// Reports print directives with this placeholder. The user may paste many at once, and gets a single warning.
		const warning = "//lockstep:accept has no reason yet: replace the word " + accept.Placeholder + " in each line"
		if !slices.ContainsFunc(r.warnings, func(w string) bool { return strings.HasSuffix(w, warning) }) {
			r.warn(pos, warning)
		}
	}

	// The position is stored in the module, whose bytes must not depend on the checkout's directory.
	at := r.Fset.Position(pos)
	directive.Place = fmt.Sprintf("%s:%d", filepath.Base(at.Filename), at.Line)
	d.accepted = append(d.accepted, directive)
}

// acceptLines returns the lines of metadata.DeclarationsSection that excuse findings in an ordinary package: its
// //lockstep:accept directives, and metadata.ServerLine if its New may return the server around a raft.FSM.
//
// ServerLine excuses nil dereferences, since such a server has no Raft in a module. A package with a property does not
// get the line: the property shows that the user means to test the result of New.
func (a *annotator) acceptLines(p *program) string {
	if a.fsm != nil { // metadata.FSMSection has its directives
		return ""
	}

	lines := metadata.AcceptLines(p.accepted)
	hasProperty := slices.ContainsFunc(p.methods, func(m method) bool { return m.kind == property })
	if !hasProperty && a.fsmSource.Candidates() != nil {
		lines += metadata.ServerLine
	}
	return lines
}

// warnOfAcceptsInTests warns of each //lockstep:accept in a test file of the root package, since a module is built
// without test files.
func (r *directiveReader) warnOfAcceptsInTests() {
	for _, path := range TestFiles(r.Root.Dir) {
		text, _ := r.settings.readFile(path) // go test reports an error
		if !strings.Contains(string(text), "lockstep:accept") {
			continue
		}

		file, _ := parser.ParseFile(r.Fset, path, text, parser.ParseComments|parser.SkipObjectResolution)
		for _, group := range file.Comments {
			for _, c := range group.List {
				if match := directivePattern.FindStringSubmatch(c.Text); match != nil && match[1] == "accept" {
					r.warn(c.Pos(), "//lockstep:accept has no effect in a test file, unless a test declares "+
						"lockstepFSM(t): move it to another file with //go:build lockstep")
				}
			}
		}
	}
}
