package upgrade

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// NamedFunction is a function that the program uses as a value, and that captures no variables: a top-level function,
// an instance such as cmp.Less[int], or a method expression such as Job.Before. An upgrade saves such a value by its
// name.
type NamedFunction struct {
	// Name is the name by which the next version finds the function.
	Name string
	// Hash covers the function's source code, and the declarations that it uses.
	Hash string
	// User is a package that uses the function, so generated code in that package can name it.
	User *types.Package

	function *types.Func
	// receiver is the type in a method expression, and otherwise nil.
	receiver types.Type
	// typeArguments has the type arguments of an instance, and is otherwise nil.
	typeArguments []types.Type
}

// Source returns the function as a Go expression. qualifier returns the name of each package, or "" for the package in
// which the expression will stand.
func (f NamedFunction) Source(qualifier types.Qualifier) string {
	if f.receiver != nil {
		return "(" + types.TypeString(f.receiver, qualifier) + ")." + f.function.Name()
	}

	text := f.function.Name()
	if name := qualifier(f.function.Pkg()); name != "" {
		text = name + "." + text
	}
	if f.typeArguments == nil {
		return text
	}

	var arguments []string
	for _, t := range f.typeArguments {
		arguments = append(arguments, types.TypeString(t, qualifier))
	}
	return text + "[" + strings.Join(arguments, ",") + "]"
}

// namedFunctions returns the named functions in the code that initialization, methods and migrations can reach. Listing
// an unreachable function would keep the linker from removing it.
func (a *Analysis) namedFunctions(d *digester) (all []NamedFunction) {
	seen := map[string]bool{}
	reached := d.closure(slices.Concat(d.initializers(a.New), d.postInitRoots(a.Program))...)
	for id := range gosource.Nodes[*ast.Ident](reached...) {
		if f, ok := a.namedFunction(id); ok && !seen[f.Name] {
			seen[f.Name] = true
			f.Hash = d.hashFunction(f.function.Origin())
			all = append(all, f)
		}
	}
	return all
}

// namedFunction returns the function that id names, if it is used as a value and can be saved by its name.
func (s *Source) namedFunction(id *ast.Ident) (f NamedFunction, ok bool) {
	if id == nil || s.FuncOf(id) == nil || s.isCalled(id) || s.fileName(id.Pos()) == "" {
		return f, false
	}
	f = NamedFunction{User: s.PackageAt(id.Pos()).Types, function: s.FuncOf(id),
		typeArguments: slices.Collect(s.Info.Instances[id].TypeArgs.Types())}

	// Generated code in the package f.User must be able to write the function, and each type in it.
	parts := f.typeArguments
	if f.function.Signature().Recv() != nil {
		selector, _ := s.Parent(id).(*ast.SelectorExpr)
		selection := s.Info.Selections[selector]
		isBound := selection == nil || selection.Kind() != types.MethodExpr // it has captured its receiver
		if isBound || gotypes.IsAbstract(f.function) || f.typeArguments != nil {
			return f, false
		}
		f.receiver = selection.Recv()
		parts = []types.Type{f.receiver}
	} else if !isVisible(f.function, f.User) {
		return f, false
	}
	if slices.ContainsFunc(parts, func(t types.Type) bool { return !canName(t, f.User) }) {
		return f, false
	}

	// The name omits the path of the program's own package, which differs between versions that lie in different
	// directories.
	f.Name = f.Source(func(p *types.Package) string {
		if p == s.Root.Types {
			return ""
		}
		return p.Path()
	})
	return f, true
}

// canName reports whether another file of the package user can write the type t, without importing a further package.
func canName(t types.Type, user *types.Package) bool {
	switch t := t.(type) {
	case *types.Basic:
		return t.Kind() != types.UnsafePointer
	case *types.Pointer:
		return canName(t.Elem(), user)
	case *types.Slice:
		return canName(t.Elem(), user)
	case *types.Array:
		return canName(t.Elem(), user)
	case interface {
		Obj() *types.TypeName
		TypeArgs() *types.TypeList
	}:
		cannotName := func(argument types.Type) bool { return !canName(argument, user) }
		return isVisible(t.Obj(), user) && !slices.ContainsFunc(slices.Collect(t.TypeArgs().Types()), cannotName)
	}
	return false
}

// isVisible reports whether o is predeclared, or is declared at the level of the package user or of one of its imports.
func isVisible(o types.Object, user *types.Package) bool {
	pkg := o.Pkg()
	if pkg == nil {
		return true
	}
	isImported := o.Exported() && slices.Contains(user.Imports(), pkg)
	return pkg.Scope().Lookup(o.Name()) == o && (pkg == user || isImported)
}

// namedArguments returns the types of the arguments of a call that are named functions.
func (s *Source) namedArguments(call *ast.CallExpr) (signatures []types.Type) {
	for _, arg := range call.Args {
		if _, ok := s.namedFunction(gosource.NameOf(arg)); ok && gotypes.Is[*types.Signature](s.Info.TypeOf(arg)) {
			signatures = append(signatures, s.Info.TypeOf(arg).Underlying())
		}
	}
	return signatures
}
