package ctl

import (
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// refusalBreaks puts a migration's source on lines of its own, where the user can copy it. Each line is indented, so
// that none of a program's text passes for a line of this command.
var refusalBreaks = strings.NewReplacer(
	". To keep the data, ", ".\n  To keep the data, ",
	"NEWTYPE: type ", "NEWTYPE:\n    type ",
	". For any other change, ", "\n  For any other change, ",
	"}. To accept the loss, ", "}\n  To accept the loss, ",
	": //lockstep:migrate ", ":\n    //lockstep:migrate ",
	"; //lockstep:migrate ", "\n    //lockstep:migrate ",
	"; func (", "\n    func (",
	"; type ", "\n    type ",
	". To discard that data ", "\n  To discard that data ")

// UpgradeRefusalLines breaks the text of a trap into lines, if a Go package has refused an upgrade.
func UpgradeRefusalLines(text string) string {
	if !gobuild.IsRefusal(text) {
		return text
	}

	lines := strings.Split(refusalBreaks.Replace(text), "\n")
	for i, line := range lines {
		if len(line) > maxRefusalLine { // it has many reasons, or a struct with many fields
			lines[i] = strings.ReplaceAll(line, "; ", ";\n      ")
		}
	}
	return strings.Join(lines, "\n")
}

// maxRefusalLine is below the length at which the line of an error is abridged.
const maxRefusalLine = 800
