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
	Name string
	Text []byte
	// IsHelper is set for a file that only tests have. For the older version, the result replaces all such files.
	IsHelper bool
}

// Version is a version of a package.
type Version struct {
	Package string
	Files   []File
	// Import returns the name of an imported package, and its path in the older version.
	Import func(path string) (name, olderPath string)
}

// Request says what to borrow.
type Request struct {
	// Function is declared in Newer. If it has no parameter, it gets a testing.TB.
	Function     string
	Newer, Older Version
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
	// OlderHelpers names the declarations that have replaced those of the newer version.
	OlderHelpers []string
}

// Cut returns the function and all that it needs.
func Cut(r Request) Result {
	s := &selection{Request: r, chosen: map[key]*declaration{}}
	newer, older := parse(r.Newer, false), parse(r.Older, true)
	s.files = slices.Concat(newer, older)
	root := s.choose()
	if root == nil {
		return Result{}
	}

	s.keep(root)
	for _, d := range s.all {
		if d.isSetup && s.chosen[d.keys[0]] == d {
			s.keep(d)
		}
	}

	result := Result{Files: map[string][]byte{}, OlderHelpers: s.replaced}
	for _, f := range s.files {
		if text := f.render(r, root); text != nil {
			result.Files[f.borrowedName()] = text
		}
	}
	return result
}

// selection is the state of Cut.
type selection struct {
	Request
	files []*file
	// all has the declarations that may be kept, and chosen the one that each name stands for.
	all      []*declaration
	chosen   map[key]*declaration
	replaced []string
}

// choose sets s.all and s.chosen, and returns the function or nil.
func (s *selection) choose() (root *declaration) {
	for _, f := range s.files { // the newer come first
		for _, d := range f.declarations {
			switch isFunction := d.keys[0].name == s.Function && d.keys[0].receiver == ""; {
			case isFunction && !f.isOlder && (root == nil || f.isTest()):
				root = d
			case isFunction:
			case f.isOlder && !f.IsHelper:
				for _, k := range d.keys {
					s.chosen[k] = nil // the package has it already
				}
			case f.IsHelper && (!f.isOlder || s.OlderHelpers):
				s.offer(d)
			}
		}
	}
	return root
}

func (s *selection) offer(d *declaration) {
	s.all = append(s.all, d)
	for _, k := range d.keys {
		rival, isTaken := s.chosen[k]
		d.replaces = rival != nil && d.token != token.CONST && d.token != token.VAR
		if !isTaken || d.replaces {
			s.chosen[k] = d
		}
	}
}

// keep keeps a declaration, which may be nil, and those that it needs.
func (s *selection) keep(d *declaration) {
	if d == nil || d.isKept {
		return
	}
	d.isKept = true
	own := d.keys[0]
	if d.replaces && !d.isSetup && own.receiver == "" {
		s.replaced = ordered.Add(s.replaced, own.name)
	}

	names, members := d.references()
	for _, name := range names {
		needed, isDeclared := s.chosen[key{isExternal: own.isExternal, name: name}]
		d.usesDot = d.usesDot || !isDeclared && ast.IsExported(name) && name != own.name
		s.keep(needed)
	}

	for _, other := range s.all {
		for _, k := range other.keys {
			isMentioned := s.chosen[k] == other && slices.Contains(members, k.name)
			switch owner := s.chosen[key{isExternal: k.isExternal, name: k.receiver}]; {
			case owner != nil:
				// An interface may need any method of a helper. A property is about the newer version's state.
				if owner == d && other.file.isOlder == d.file.isOlder && metadata.PropertyName(k.name) == "" {
					s.keep(other)
				}
			case k.receiver != "" && isMentioned: // a test has added it to a type of the package
				s.keep(other)
			case own.isExternal && !k.isExternal && ast.IsExported(k.name): // as in export_test.go
				if isMentioned || slices.Contains(names, k.name) {
					s.keep(s.chosen[k])
				}
			}
		}
	}
}
