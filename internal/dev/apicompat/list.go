package apicompat

import (
	"fmt"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// load returns the importable packages of the module in dir, and the module's path. Commands and internal packages are
// left out. extra names packages that the pattern ./... does not match.
func load(dir string, extra ...string) (found []*types.Package, module string, err error) {
	mode := packages.NeedName | packages.NeedTypes | packages.NeedModule | packages.NeedImports | packages.NeedExportFile
	loaded, err := packages.Load(&packages.Config{Mode: mode, Dir: dir}, append([]string{"./..."}, extra...)...)
	if err != nil {
		return nil, "", fmt.Errorf("load packages: %w", err)
	}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, "", fmt.Errorf("load %s: %w", p.PkgPath, p.Errors[0])
		}
		if p.Name != "main" && p.Types.Scope().Len() > 0 && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			found, module = append(found, p.Types), p.Module.Path
		}
	}
	return found, module, nil
}

// Go returns the sorted API lines for the exported names of the module in dir, without its commands and internal
// packages. extra names packages that the pattern ./... does not match. A type alias also gets a line "alias NAME
// TARGET", so that Missing can recognise a type that has moved to another package.
func Go(dir string, extra ...string) ([]string, error) {
	found, module, err := load(dir, extra...)
	if err != nil {
		return nil, err
	}
	l := lister{module: strings.TrimSuffix(module, "/fsmtest")} // packages are named from the repository's root
	for _, p := range found {
		l.list(p)
	}
	slices.Sort(l.lines)
	return slices.Compact(l.lines), nil
}

// lister collects the lines.
type lister struct {
	module string
	lines  []string
}

func (l *lister) short(p *types.Package) string {
	return strings.TrimPrefix(strings.TrimPrefix(p.Path(), l.module), "/")
}

// text formats a type. Parameter names are not part of the API and are left out.
func (l *lister) text(t types.Type) string {
	switch t := t.(type) {
	case *types.Signature:
		return types.TypeString(nameless(t), l.short)
	case *types.Interface:
		var methods []string
		for i := range t.NumMethods() {
			m := t.Method(i)
			methods = append(methods, m.Name()+strings.TrimPrefix(l.text(m.Type()), "func"))
		}
		for i := range t.NumEmbeddeds() {
			if e := t.EmbeddedType(i); !types.IsInterface(e) {
				// This is an element of a type constraint, such as ~int.
				methods = append(methods, l.text(e))
			}
		}
		return "interface { " + strings.Join(methods, "; ") + " }"
	}
	return types.TypeString(t, l.short)
}

func nameless(s *types.Signature) *types.Signature {
	strip := func(t *types.Tuple) *types.Tuple {
		var out []*types.Var
		for i := range t.Len() {
			kind := t.At(i).Type()
			if f, ok := kind.(*types.Signature); ok {
				kind = nameless(f)
			}
			out = append(out, types.NewParam(0, nil, "", kind))
		}
		return types.NewTuple(out...)
	}
	var parameters []*types.TypeParam
	for i := range s.TypeParams().Len() {
		old := s.TypeParams().At(i)
		parameters = append(parameters, types.NewTypeParam(types.NewTypeName(0, nil, old.Obj().Name(), nil), old.Constraint()))
	}
	return types.NewSignatureType(nil, nil, parameters, strip(s.Params()), strip(s.Results()), s.Variadic())
}

func (l *lister) add(p *types.Package, format string, args ...any) {
	l.lines = append(l.lines, "pkg "+l.short(p)+", "+fmt.Sprintf(format, args...))
}

func (l *lister) list(p *types.Package) {
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		switch o := object.(type) {
		case *types.Const:
			l.add(p, "const %s %s%s", name, l.text(o.Type()), constant(o))
		case *types.Var:
			l.add(p, "var %s %s", name, l.text(o.Type()))
		case *types.Func:
			l.add(p, "func %s%s", name, strings.TrimPrefix(l.text(o.Type()), "func"))
		case *types.TypeName:
			l.typeName(p, o)
		}
	}
}

// constant returns " = VALUE" for a string constant or an exit code, and "" for other constants, whose values may
// change.
func constant(c *types.Const) string {
	if basic, ok := c.Type().Underlying().(*types.Basic); ok && basic.Info()&types.IsString != 0 || strings.HasPrefix(c.Name(), "Exit") {
		return " = " + c.Val().ExactString()
	}
	return ""
}

func (l *lister) typeName(p *types.Package, o *types.TypeName) {
	real := types.Unalias(o.Type())
	if named, ok := real.(*types.Named); ok && o.IsAlias() && named.Obj().Pkg() != nil {
		target := l.short(named.Obj().Pkg()) + "." + named.Obj().Name()
		l.lines = append(l.lines, "alias "+l.short(p)+"."+o.Name()+" "+target)
	}
	parameters := ""
	if named, ok := real.(*types.Named); ok && named.TypeParams().Len() > 0 {
		parameters = strings.TrimPrefix(l.text(named), l.short(named.Obj().Pkg())+"."+named.Obj().Name())
	}
	head := "type " + o.Name() + parameters
	if comparableByContents(real) {
		l.add(p, "%s comparable", head)
	}
	switch u := real.Underlying().(type) {
	case *types.Struct:
		l.add(p, "%s struct", head)
		for i := range u.NumFields() {
			if f := u.Field(i); f.Exported() {
				l.add(p, "%s struct, %s %s%s", head, f.Name(), l.text(f.Type()), jsonName(u.Tag(i)))
			}
		}
	default:
		l.add(p, "%s %s", head, l.text(u))
	}
	if _, isInterface := real.Underlying().(*types.Interface); isInterface {
		return
	}
	values := types.NewMethodSet(real)
	pointers := types.NewMethodSet(types.NewPointer(real))
	for i := range pointers.Len() {
		m := pointers.At(i).Obj()
		if !m.Exported() {
			continue
		}
		receiver := "*" + o.Name()
		if values.Lookup(m.Pkg(), m.Name()) != nil {
			receiver = o.Name()
		}
		l.add(p, "method (%s) %s%s", receiver, m.Name(), strings.TrimPrefix(l.text(m.Type()), "func"))
	}
}

// comparableByContents reports whether t is a struct or an array that users can compare and use as a map key. An
// unexported field can take that away without changing any other line of the list.
func comparableByContents(t types.Type) bool {
	switch t.Underlying().(type) {
	case *types.Struct, *types.Array:
		return types.Comparable(t)
	}
	return false
}

var jsonTag = regexp.MustCompile(`json:"([^"]*)"`)

func jsonName(tag string) string {
	if m := jsonTag.FindStringSubmatch(tag); m != nil {
		return " json " + m[1]
	}
	return ""
}
