package borrow

import (
	"go/ast"
	"go/token"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// File is a file of a package or of its tests.
type File struct {
	// Name is the file's name without its directory.
	Name string
	Text []byte
	// IsHelper is set for a file that only tests have. The result replaces all such files of the older version.
	IsHelper bool
}

// Version is a version of a package.
type Version struct {
	// Package is the name in the package clause.
	Package string
	Files   []File
	// Import returns the name of the package with an import path, and the path that the older version has for it.
	Import func(path string) (name, olderPath string)
}

// Request says what to borrow.
type Request struct {
	// Function is the name of the function to borrow. If it has no parameter, its copy gets a testing.TB.
	Function string
	// Newer is the version that declares Function.
	Newer Version
	// Older is the version in which the result is compiled.
	Older Version
	// OlderHelpers prefers the functions and types of the older tests, which fit the older code. Constants and
	// variables are still the newer ones, since they may be settings.
	OlderHelpers bool
	// Language, unless it is "", is the version of Go that the newer files need, such as "go1.22".
	Language string
}

// Result is the borrowed code.
type Result struct {
	// Files has test files by their names. It is empty if the function is not declared.
	Files map[string][]byte
	// OlderHelpers names the helpers of the older version that have replaced newer helpers with the same names.
	OlderHelpers []string
}

// Cut returns test files for r.Older with the function, the setup of the tests, and the helpers that those need.
func Cut(r Request) Result {
	s := &selection{Request: r, byName: map[key]*declaration{}}
	newer, older := parse(r.Newer, false), parse(r.Older, true)
	s.files = slices.Concat(newer, older)
	root := s.resolveNames()
	if root == nil {
		return Result{}
	}

	// No code names the setup, so it is kept explicitly.
	s.keep(root)
	for _, d := range s.candidates {
		if d.isSetup && s.byName[d.keys[0]] == d {
			s.keep(d)
		}
	}

	result := Result{Files: map[string][]byte{}, OlderHelpers: s.replacedNames}
	for _, f := range s.files {
		if text := f.render(r, root); text != nil {
			result.Files[f.borrowedName()] = text
		}
	}
	return result
}

// selection decides which declarations Cut keeps.
type selection struct {
	Request
	// files has the files of the newer version, and then the files of the older version.
	files []*file
	// candidates has the helpers that may be kept.
	candidates []*declaration
	// byName has the candidate that each name stands for. It has nil for a name that the older production code
	// declares.
	byName map[key]*declaration
	// replacedNames is Result.OlderHelpers.
	replacedNames []string
}

// resolveNames sets s.candidates and s.byName. It returns the newer version's declaration of s.Function, or nil. One in
// a test file is preferred.
func (s *selection) resolveNames() (root *declaration) {
	for _, f := range s.files { // the newer come first
		for _, d := range f.declarations {
			switch isFunction := d.keys[0].name == s.Function && d.keys[0].receiver == ""; {
			case isFunction && !f.isOlder && (root == nil || f.isTest()):
				root = d
			case isFunction: // any other declaration of it would clash
			case f.isOlder && !f.IsHelper:
				for _, k := range d.keys {
					s.byName[k] = nil // the older package has the name already, so no helper may declare it
				}
			case f.IsHelper && (!f.isOlder || s.OlderHelpers):
				s.addCandidate(d)
			}
		}
	}
	return root
}

// addCandidate adds a helper. It takes a name from an earlier candidate only if it is a function or a type. So an older
// helper replaces a newer one, since the newer files come first.
func (s *selection) addCandidate(d *declaration) {
	s.candidates = append(s.candidates, d)
	for _, k := range d.keys {
		rival, isTaken := s.byName[k]
		d.replacesNewer = rival != nil && d.token != token.CONST && d.token != token.VAR
		if !isTaken || d.replacesNewer {
			s.byName[k] = d
		}
	}
}

// keep marks d as kept, together with the declarations that it needs. d may be nil.
func (s *selection) keep(d *declaration) {
	if d == nil || d.isKept {
		return
	}
	d.isKept = true
	own := d.keys[0]
	if d.replacesNewer && !d.isSetup && own.receiver == "" {
		s.replacedNames = ordered.Add(s.replacedNames, own.name)
	}

	names, members := d.references()
	for _, name := range names {
		needed, isDeclared := s.byName[key{isExternal: own.isExternal, name: name}]
		d.mayUseDotImport = d.mayUseDotImport || (!isDeclared && ast.IsExported(name) && name != own.name)
		s.keep(needed)
	}

	// Methods, and the names that an external test reaches through its import of the package, follow a dot. They are
	// not found by the lookup above.
	for _, other := range s.candidates {
		for _, k := range other.keys {
			isMentioned := s.byName[k] == other && slices.Contains(members, k.name)
			switch owner := s.byName[key{isExternal: k.isExternal, name: k.receiver}]; {
			case owner != nil:
				// A helper type keeps all methods from its own version, since an interface may need any of them.
				// Properties are left out, since they are about the newer version's state.
				if owner == d && other.file.isOlder == d.file.isOlder && metadata.PropertyName(k.name) == "" {
					s.keep(other)
				}
			case k.receiver != "" && isMentioned: // a method that a test adds to a production type
				s.keep(other)
			case own.isExternal && !k.isExternal && ast.IsExported(k.name): // as in export_test.go
				if isMentioned || slices.Contains(names, k.name) {
					s.keep(s.byName[k])
				}
			}
		}
	}
}
