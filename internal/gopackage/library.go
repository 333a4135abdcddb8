package gopackage

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gopackage/guest/state"
)

// An upgrade resets the package variables of libraries too, and a library's objects may depend on them. So they are
// watched like the user's. The go command refuses an overlay for the module cache, so the main package finds them by
// their symbols instead.

// harmless matches the packages and variables of libraries that hold only caches, descriptions, loggers or the state
// of a generator of unique values. Resetting them changes no data.
var harmless = regexp.MustCompile(`^(` +
	`google\.golang\.org/(protobuf|genproto)|github\.com/(golang|gogo)/protobuf|golang\.org/x/sys|` +
	`github\.com/google/uuid\.(last\w+|clockSeq|nodeID|ifname|pool|poolPos)|github\.com/gofrs/uuid|` +
	`github\.com/shopspring/decimal\.factorials|` +
	`go\.uber\.org/zap|github\.com/(sirupsen/logrus|rs/zerolog|hashicorp/go-hclog)` +
	`)($|/)`)

// runtimeHash matches a reference to a hash function of the runtime, whose key is new in each instance.
var runtimeHash = regexp.MustCompile(`(?m)^//go:linkname \S+ runtime\.\w*[hH]ash`)

// library is a package of another module, parsed.
type library struct {
	*listed
	files []*ast.File
	uses  nameUses
}

// nameUses has the names that functions mention, and those that they may write to. It goes by spelling alone.
type nameUses struct{ mentioned, written map[string]bool }

func newNameUses() nameUses {
	return nameUses{mentioned: map[string]bool{}, written: map[string]bool{}}
}

// findLibraryVariables adds the variables of libraries that may change or be shared to the program's watchList.
func (s *source) findLibraryVariables(p *program) error {
	var libraries []*library
	everywhere := newNameUses()
	for _, l := range s.all {
		if l.Standard || l.isUsers() || harmless.MatchString(l.ImportPath) {
			continue
		}
		parsed, err := s.parseLibrary(p, l)
		if err != nil {
			return err
		}
		libraries = append(libraries, parsed)
		for _, file := range parsed.files {
			parsed.uses.add(file)
			everywhere.add(file)
		}
	}
	for _, user := range s.users {
		for _, file := range user.files {
			everywhere.add(file)
		}
	}

	for _, l := range libraries {
		variables, err := s.variablesOf(l)
		if err != nil {
			return err
		}
		for _, v := range variables {
			uses := l.uses
			if v.Exported() {
				uses = everywhere
			}
			// A reference to a variable keeps the linker from removing it, so constant tables are left out.
			isConstant := !uses.mentioned[v.Name()] || !uses.written[v.Name()] && isImmutable(v.Type())
			if !isConstant && !harmless.MatchString(s.variableName(v)) && wasmSizes.Sizeof(v.Type()) > 0 {
				p.watched.libraries = append(p.watched.libraries, v)
			}
		}
	}
	p.watched.imported = s.importedVariables()
	return nil
}

// importedVariables returns the variables of other modules and of the standard library that the user's code mentions,
// and whose pointers the state may hold. An upgrade keeps those equal to the variables, as io.EOF must be.
func (s *source) importedVariables() (variables []*types.Var) {
	for id, o := range s.info.Uses {
		v, ok := o.(*types.Var)
		if !ok || v.Pkg() == nil || v.Parent() != v.Pkg().Scope() || s.owns(v.Pkg()) || slices.Contains(variables, v) {
			continue
		}

		_, isBasic := v.Type().Underlying().(*types.Basic)
		name := s.variableName(v)
		isKnown := name == "os.Stdout" || name == "os.Stderr" // to package state
		if !isBasic && !isKnown && !s.isGenerated(id.Pos()) && s.canImport(v.Pkg().Path()) {
			variables = append(variables, v)
		}
	}
	slices.SortFunc(variables, func(a, b *types.Var) int { return cmp.Compare(s.variableName(a), s.variableName(b)) })
	return variables
}

func (s *source) parseLibrary(p *program, l *listed) (*library, error) {
	parsed := &library{listed: l, uses: newNameUses()}
	for _, name := range l.GoFiles {
		path := filepath.Join(l.Dir, name)
		text, err := s.settings.readFile(path)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(s.fset, path, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed.files = append(parsed.files, file)

		if runtimeHash.Match(text) {
			p.addHazard(state.Loss{Name: l.ImportPath + ".hash",
				Text: l.ImportPath + " uses the runtime's hash function, whose results an upgrade changes"})
		}
	}
	return parsed, nil
}

// variablesOf returns the package variables of a library, except those that protoc has generated.
func (s *source) variablesOf(l *library) (variables []*types.Var, err error) {
	var names []string
	for _, file := range l.files {
		for _, spec := range variableSpecs(file) {
			for _, id := range spec.Names {
				if id.Name != "_" && !isProtobuf(file) {
					names = append(names, id.Name)
				}
			}
		}
	}
	if len(names) == 0 {
		return nil, nil
	}

	// Export data has no unexported variables.
	config := types.Config{Importer: s.importer, Sizes: wasmSizes, IgnoreFuncBodies: true}
	pkg, err := config.Check(l.ImportPath, s.fset, l.files, nil)
	if err != nil {
		return nil, fmt.Errorf("it compiles, but the types of %s cannot be read; is go newer than this program? %w",
			l.ImportPath, err)
	}
	for _, name := range names {
		variables = append(variables, pkg.Scope().Lookup(name).(*types.Var))
	}
	return variables, nil
}

func (u nameUses) add(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Body != nil {
				ast.Inspect(n.Body, u.addCode)
			}
		case *ast.FuncLit:
			ast.Inspect(n.Body, u.addCode)
		case *ast.UnaryExpr, *ast.SliceExpr, *ast.SelectorExpr: // an initializer may keep a variable's address
			ast.Inspect(n, u.addCode)
		default:
			return true
		}
		return false
	})
}

func (u nameUses) addCode(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Ident:
		u.mentioned[n.Name] = true
	case *ast.AssignStmt:
		u.write(n.Lhs...)
	case *ast.RangeStmt:
		u.write(n.Key, n.Value)
	case *ast.IncDecStmt:
		u.write(n.X)
	case *ast.SliceExpr:
		u.write(n.X)
	case *ast.SelectorExpr: // it may be a method with a pointer receiver
		u.write(n.X)
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			u.write(n.X)
		}
	}
	return true
}

// write notes all names on the way to each target.
func (u nameUses) write(targets ...ast.Expr) {
	for _, e := range targets {
		switch e := e.(type) {
		case *ast.Ident:
			u.written[e.Name] = true
		case *ast.SelectorExpr:
			u.write(e.X, e.Sel)
		case *ast.IndexExpr:
			u.write(e.X)
		case *ast.ParenExpr:
			u.write(e.X)
		}
	}
}

// libraryFile returns the file of the main package that lists the watched variables of libraries.
func (s *source) libraryFile(p *program, guestPath string) []byte {
	m := &mirrors{source: s}
	guest := m.imports.of(guestPath)
	variable := m.imports.of(guestPath+"/state") + ".Variable"

	// Each symbol is declared with the smallest size, so that the linker keeps the library's definition.
	var symbols, list strings.Builder
	for i, v := range p.watched.libraries {
		fmt.Fprintf(&symbols, "//go:linkname library%d %s.%s\nvar library%[1]d byte\n\n", i, symbolPrefix(v.Pkg().Path()), v.Name())
		fmt.Fprintf(&list, "\t%s.Watch(%s{Name: %q, Pointer: (*%s)(%s.Pointer(&library%d)), Definition: %q, Library: true})\n",
			guest, variable, s.variableName(v), m.of(v.Type()), m.imports.of("unsafe"), i, p.watched.initializer)
	}
	for _, v := range p.watched.imported {
		fmt.Fprintf(&list, "\t%s.Watch(%s{Name: %q, Pointer: &%s.%s, Ignored: true})\n",
			guest, variable, s.variableName(v), m.imports.of(v.Pkg().Path()), v.Name())
	}
	return fmt.Appendf(nil, "%spackage main\n\n%s\n%s%s\nfunc init() {\n%s}\n", languageVersion, m.imports, &symbols,
		&m.declarations, &list)
}

// symbolPrefix returns an import path as it stands in the names of symbols. The linker creates a variable for a name
// that it does not know, so this must agree with the compiler's objabi.PathToPrefix.
func symbolPrefix(path string) string {
	var b strings.Builder
	for i, c := range []byte(path) {
		inLastElement := i > strings.LastIndex(path, "/")
		if c <= ' ' || c == '.' && inLastElement || c == '%' || c == '"' || c >= 0x7f {
			fmt.Fprintf(&b, "%%%02x", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// mirrors declares types with the layouts of libraries' types, which the main package cannot name.
type mirrors struct {
	*source
	imports      imports
	named        []types.Type
	declarations strings.Builder
}

// of returns the mirror of t, as Go source.
func (m *mirrors) of(t types.Type) string {
	named, ok := types.Unalias(t).(*types.Named)
	if !ok || named.Obj().Pkg() == nil {
		return m.structureOf(t.Underlying())
	}

	// Package state knows some types of the standard library, and the state may share their values.
	path, name := named.Obj().Pkg().Path(), named.Obj().Name()
	switch {
	case m.isStandard(path) && named.Obj().Exported() && named.TypeArgs() == nil && m.canImport(path):
		return m.imports.of(path) + "." + name
	case isNamed(t, "sync/atomic", "Pointer"):
		return "*" + m.of(named.TypeArgs().At(0))
	}

	i := slices.IndexFunc(m.named, func(other types.Type) bool { return types.Identical(t, other) })
	if i < 0 {
		i = len(m.named)
		m.named = append(m.named, t)
		structure := m.structureOf(t.Underlying())
		fmt.Fprintf(&m.declarations, "type mirror%d %s\n", i, structure)
	}
	return fmt.Sprint("mirror", i)
}

func (m *mirrors) structureOf(t types.Type) string {
	switch t := t.(type) {
	case *types.Basic:
		if t.Kind() == types.UnsafePointer {
			return m.imports.of("unsafe") + ".Pointer"
		}
		return t.Name()
	case *types.Pointer:
		return "*" + m.of(t.Elem())
	case *types.Slice:
		return "[]" + m.of(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), m.of(t.Elem()))
	case *types.Chan:
		return "chan (" + m.of(t.Elem()) + ")"
	case *types.Map:
		if isNamed(t.Key(), "reflect", "Type") { // a cache of what reflection reports, which fills again
			return "struct{ _ *byte }"
		}
		return "map[" + m.of(t.Key()) + "]" + m.of(t.Elem())
	case *types.Interface:
		if t.NumMethods() == 0 {
			return "any"
		}
		return "interface{ m() }"
	case *types.Struct:
		var fields strings.Builder
		for i := range t.NumFields() {
			fmt.Fprintf(&fields, " f%d %s;", i, m.of(t.Field(i).Type()))
		}
		return "struct{" + fields.String() + " }"
	}
	return "func()"
}
