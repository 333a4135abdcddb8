package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// These methods write the arguments and fields in an outline (outline.go), the lockstepFSM that a refusal suggests.

// maxDepth limits the nesting of the values in an outline. Three levels are a machine, its store, and that store's
// database.
const maxDepth = 3

// value returns an expression for a parameter or a field, or a gap. It may add the statements that create the value.
func (o *outline) value(v *types.Var) string {
	o.depth++
	defer func() { o.depth-- }()

	t := v.Type()
	named, isNamed := gotypes.WithoutPointer(t).(*types.Named)
	switch {
	case o.source.pathKindOf(v) != noPath:
		return o.path(v)
	case gotypes.IsNamed(t, "io/fs", "FileMode"):
		return "0o600"
	case !o.source.Owns(v.Pkg()) && gotypes.IsPointer(t): // a library's options
		return "nil"
	case !o.source.Owns(v.Pkg()):
		return o.gap(t)
	case gotypes.Is[*types.Map](t):
		return o.typeName(t) + "{}"
	case !isNamed || !gotypes.IsStruct(named) || isQuiet(t):
		if value := o.argumentFor(t, o.qualifier); value != "" {
			return value
		}
	case o.depth < maxDepth:
		return o.structValue(v, named)
	}
	return o.gap(t)
}

// structValue returns an expression for v, whose type is or points to the struct named. It creates a library's type
// only if that is a database.
func (o *outline) structValue(v *types.Var, named *types.Named) string {
	pkg := named.Obj().Pkg()
	if !o.source.Owns(pkg) && !library.OfMain(pkg.Path()).Is(library.Database) {
		return o.gap(v.Type())
	}

	constructors := o.source.constructorsOf(named, pkg)
	if defaults := defaultsOf(named); defaults != nil {
		constructors = slices.Insert(constructors, 0, defaults)
	}
	if fn := o.firstUsable(constructors); fn != nil && types.Identical(resultOf(fn), v.Type()) {
		name := o.call(fn, strings.ToLower(named.Obj().Name()))
		o.setMissingFields(name, named, fn)
		return name
	}

	// A literal will do only for a type of the user's that has no constructor.
	switch {
	case len(constructors) > 0 || !o.source.Owns(pkg) || !o.canName(named.Obj()):
		return o.gap(v.Type())
	case gotypes.IsPointer(v.Type()):
		return "&" + o.literal(named)
	}
	return o.literal(named)
}

// literal returns a literal of the struct t, with the fields that need a value.
func (o *outline) literal(t *types.Named) string {
	var fields []string
	for _, f := range o.fieldsToSet(t) {
		fields = append(fields, f.Name()+": "+o.value(f))
	}
	if line := strings.Join(fields, ", "); len(line) < 70 && !strings.Contains(line, "\n") {
		return o.typeName(t) + "{" + line + "}"
	}
	return o.typeName(t) + "{\n" + indent(strings.Join(fields, ",\n")) + ",\n}"
}

// setMissingFields writes assignments for the fields of a variable that its constructor leaves to the caller. A default
// path counts as missing, since it lies outside the test's folder.
func (o *outline) setMissingFields(name string, t *types.Named, constructor *types.Func) {
	mentioned := o.source.fieldsIn(o.source.Reach(constructor))
	for _, f := range o.fieldsToSet(t) {
		isDefaultPath := constructor == defaultsOf(t) && o.source.pathKindOf(f) != noPath
		if !mentioned[f] || isDefaultPath {
			o.add("%s.%s = %s", name, f.Name(), o.value(f))
		}
	}
}

// fieldsToSet returns the fields of t that an outline sets: the paths and loggers that the machine uses, and the fields
// that must not be nil.
func (o *outline) fieldsToSet(t *types.Named) []*types.Var {
	s, roots := o.source, []*types.Func{o.Apply, o.ApplyBatch}
	if t != o.Type && t != o.Base { // a configuration is for a constructor
		roots = append(roots, o.called...)
	}
	isNeeded := s.needsValue(s.Reach(roots...))
	used := s.fieldsIn(s.Reach(append(roots, o.snapshotCode()...)...))

	return slices.DeleteFunc(gotypes.Fields(t), func(f *types.Var) bool {
		isKnown := used[f] && (s.pathKindOf(f) != noPath || isQuiet(f.Type()))
		isNil := findNilField(types.NewStruct([]*types.Var{f}, nil), isNeeded) != nil
		return !s.Owns(f.Pkg()) || !o.canName(f) || !isKnown && !isNil
	})
}

// fieldsIn returns a set with the fields that code names, or sets by their position in a literal.
func (s *Source) fieldsIn(code []ast.Node) map[types.Object]bool {
	fields := map[types.Object]bool{}
	for _, o := range s.Uses(code...) {
		fields[o] = true
	}
	for literal := range gosource.Nodes[*ast.CompositeLit](code...) {
		for f := range s.FieldValues(literal) {
			fields[f] = true
		}
	}
	return fields
}
