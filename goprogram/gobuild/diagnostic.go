package gobuild

import (
	"fmt"
	"go/token"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// diagnostics collects the messages about a package for its user. Most have the form "FILE:LINE: text".
type diagnostics struct {
	fset *token.FileSet
	// refusals has the reasons why the package cannot be built.
	refusals []string
	// warnings has the problems that do not stop the build.
	warnings []string
}

// refuse records a reason why the package cannot be built, unless it is recorded already.
func (d *diagnostics) refuse(pos token.Pos, format string, args ...any) {
	d.refusals = ordered.Add(d.refusals, withPosition(d.fset, pos, fmt.Sprintf(format, args...)))
}

// warn is like refuse, for a use of something that does not work in a replica, or in an upgrade.
func (d *diagnostics) warn(pos token.Pos, format string, args ...any) {
	d.warnings = ordered.Add(d.warnings, withPosition(d.fset, pos, fmt.Sprintf(format, args...)))
}

// withPosition returns "FILE:LINE: text". Like the compiler, it prefers a path relative to the working directory.
func withPosition(fset *token.FileSet, pos token.Pos, text string) string {
	at := fset.Position(pos)
	if here, err := os.Getwd(); err == nil {
		if relative, err := filepath.Rel(here, at.Filename); err == nil && filepath.IsLocal(relative) {
			at.Filename = relative
		}
	}
	return fmt.Sprintf("%s:%d: %s", at.Filename, at.Line, text)
}
