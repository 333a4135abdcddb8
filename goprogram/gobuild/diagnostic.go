package gobuild

import (
	"fmt"
	"go/token"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// refuse records a reason why the package cannot be built.
func (s *source) refuse(pos token.Pos, format string, args ...any) {
	s.refusals = s.add(s.refusals, pos, fmt.Sprintf(format, args...))
}

// warn records a use of something that does not work in a replica, or in an upgrade.
func (s *source) warn(pos token.Pos, format string, args ...any) {
	s.warnings = s.add(s.warnings, pos, fmt.Sprintf(format, args...))
}

// add appends "FILE:LINE: text" to list, unless it is there. Like the compiler, it prefers a relative path.
func (s *source) add(list []string, pos token.Pos, text string) []string {
	at := s.Fset.Position(pos)
	if here, err := os.Getwd(); err == nil {
		if relative, err := filepath.Rel(here, at.Filename); err == nil && filepath.IsLocal(relative) {
			at.Filename = relative
		}
	}
	return ordered.Add(list, fmt.Sprintf("%s:%d: %s", at.Filename, at.Line, text))
}
