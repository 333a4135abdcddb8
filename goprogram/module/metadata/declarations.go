package metadata

import (
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// DeclarationsSection is the custom section that tells a reader outside the module which losses an upgrade may have.
// Each line is "package PATH" for one of the user's packages, "drop NAME", "drop-in PATH NAME" for a name that applies
// to one package only, "was FORMER CURRENT" for a renamed field, "accept FINDING // PLACE" for a directive of an
// ordinary package, or ServerLine. Readers ignore other lines.
const DeclarationsSection = program.PrivateSection + program.GoMetadata + ":declarations"

// ServerLine is the line of DeclarationsSection for an ordinary package that has a raft.FSM and no property. Its New
// may return the server around that machine, whose Raft is nil.
const ServerLine = "may-be-server\n"

// MayBeServer reports whether a section has ServerLine.
func MayBeServer(section []byte) bool {
	return slices.Contains(slices.Collect(strings.Lines(string(section))), ServerLine)
}

// Declarations returns the contents of DeclarationsSection.
func Declarations(packages, dropped []string, droppedIn map[string][]string) string {
	var b strings.Builder
	for _, path := range packages {
		b.WriteString("package " + path + "\n")
	}
	for _, name := range dropped {
		b.WriteString("drop " + name + "\n")
	}
	for _, path := range slices.Sorted(maps.Keys(droppedIn)) {
		for _, name := range droppedIn[path] {
			b.WriteString("drop-in " + path + " " + name + "\n")
		}
	}
	return b.String()
}

// ParseDeclarations returns the packages of a section, and the names that it drops in all of them.
func ParseDeclarations(section []byte) (packages, dropped []string) {
	for line := range strings.Lines(string(section)) {
		switch word, name, _ := strings.Cut(strings.TrimSpace(line), " "); word {
		case "package":
			packages = append(packages, name)
		case "drop":
			dropped = append(dropped, name)
		}
	}
	return packages, dropped
}

// ParseDroppedIn returns the names that a section drops in one package only, by its path.
func ParseDroppedIn(section []byte) map[string][]string {
	droppedIn := map[string][]string{}
	for line := range strings.Lines(string(section)) {
		if words := strings.Fields(line); len(words) == 3 && words[0] == "drop-in" {
			droppedIn[words[1]] = append(droppedIn[words[1]], words[2])
		}
	}
	return droppedIn
}

// Rename has two names of a field, without its struct.
type Rename struct{ Former, Current string }

// RenameLines returns the lines of DeclarationsSection for the renames.
func RenameLines(renames []Rename) string {
	var b strings.Builder
	for _, r := range renames {
		b.WriteString("was " + r.Former + " " + r.Current + "\n")
	}
	return b.String()
}

// ParseRenames returns the renames in a section.
func ParseRenames(section []byte) (renames []Rename) {
	for line := range strings.Lines(string(section)) {
		if words := strings.Fields(line); len(words) == 3 && words[0] == "was" {
			renames = append(renames, Rename{Former: words[1], Current: words[2]})
		}
	}
	return renames
}

// AcceptLines returns the lines of DeclarationsSection for the directives //lockstep:accept.
func AcceptLines(directives []accept.Directive) string {
	var b strings.Builder
	for _, d := range directives {
		b.WriteString("accept " + d.Finding.String() + " // " + d.Place + "\n")
	}
	return b.String()
}

// ParseAccepted returns the directives in a section, without their reasons. It omits those of unknown checks.
func ParseAccepted(section []byte) (directives []accept.Directive) {
	for line := range strings.Lines(string(section)) {
		text, isAccept := strings.CutPrefix(line, "accept ")
		if d, err := accept.Parse(text); isAccept && err == nil {
			directives = append(directives, accept.Directive{Finding: d.Finding, Place: d.Reason})
		}
	}
	return directives
}
