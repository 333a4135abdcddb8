package metadata

import (
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// DeclarationsSection is the custom section that tells a reader outside the module which losses an upgrade may have.
// Each line is "package PATH" for one of the user's packages, or "drop NAME". Readers ignore other lines.
const DeclarationsSection = program.PrivateSection + program.GoMetadata + ":declarations"

// Declarations returns the contents of DeclarationsSection.
func Declarations(packages, dropped []string) string {
	var b strings.Builder
	for _, path := range packages {
		b.WriteString("package " + path + "\n")
	}
	for _, name := range dropped {
		b.WriteString("drop " + name + "\n")
	}
	return b.String()
}

// ParseDeclarations is the inverse of Declarations.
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
