package gopackage

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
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
	at := s.fset.Position(pos)
	if here, err := os.Getwd(); err == nil {
		if relative, err := filepath.Rel(here, at.Filename); err == nil && filepath.IsLocal(relative) {
			at.Filename = relative
		}
	}
	if text = fmt.Sprintf("%s:%d: %s", at.Filename, at.Line, text); slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// isGenerated reports whether pos is in a generated file, which the user cannot correct.
func (s *source) isGenerated(pos token.Pos) bool {
	for _, p := range s.users {
		for _, file := range p.files {
			if file.FileStart <= pos && pos <= file.FileEnd {
				return ast.IsGenerated(file)
			}
		}
	}
	return false
}

// packageAt returns the package of the user's that has pos in one of its files, or nil.
func (s *source) packageAt(pos token.Pos) *checked {
	for _, p := range s.users {
		if slices.ContainsFunc(p.files, func(f *ast.File) bool { return f.FileStart <= pos && pos <= f.FileEnd }) {
			return p
		}
	}
	return nil
}

// isEditable reports whether the user has written the declaration of o.
func (s *source) isEditable(o types.Object) bool { return s.owns(o.Pkg()) && !s.isGenerated(o.Pos()) }

// typeName returns t as the user would write it in the root package.
func (s *source) typeName(t types.Type) string {
	return types.TypeString(t, func(p *types.Package) string {
		if p == s.root.types {
			return ""
		}
		return p.Name()
	})
}
