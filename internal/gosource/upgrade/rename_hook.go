package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// describeRenames sets Renamed and HookRenames of state.Config. former has the fields with valid tags.
func (a *Analysis) describeRenames(d *digester, former map[*types.Var][]string) {
	config := &a.found.Config
	labels := map[*types.Var][]string{} // a field has one for each type that is defined as its struct
	add := func(typeName string, t types.Type) {
		for _, f := range gotypes.Fields(t) {
			if f = f.Origin(); former[f] != nil {
				labels[f] = append(labels[f], typeName+"."+f.Name())
				config.Renamed = append(config.Renamed, typeName+"."+f.Name())
			}
		}
	}

	for spec := range gosource.Nodes[*ast.TypeSpec](a.Files...) {
		if !spec.Assign.IsValid() {
			add(spec.Name.Name, a.Info.TypeOf(spec.Name))
		}
	}
	for node := range gosource.Nodes[*ast.StructType](a.Files...) {
		if spec, _ := a.Parent(node).(*ast.TypeSpec); spec == nil || spec.Assign.IsValid() {
			add("", a.Info.TypeOf(node))
		}
	}

	config.HookRenames = map[string][]string{}
	for _, decl := range a.Functions() {
		method, _ := a.Info.Defs[decl.Name].(*types.Func)
		if method == nil || gotypes.Receiver(method) == nil || !isHookName(method.Name()) {
			continue
		}

		typeName := gotypes.Receiver(method).Obj().Name()
		for _, f := range a.fieldsOfHook(d, decl) {
			for _, label := range labels[f.Origin()] {
				config.HookRenames[typeName] = ordered.Add(config.HookRenames[typeName], label)
			}
		}
	}
}

// fieldsOfHook returns the fields that a marshaler and its callees name, or that an encoder may reach from their calls.
// A hook's data need not lie in its value, or not where an upgrade can look.
func (a *Analysis) fieldsOfHook(d *digester, hook *ast.FuncDecl) (fields []*types.Var) {
	isFunction := func(n ast.Node) bool { _, ok := n.(*ast.FuncDecl); return ok }
	code := ordered.Closure(func(n ast.Node) []ast.Node {
		return slices.DeleteFunc(slices.Clone(d.partOf(n).uses), func(n ast.Node) bool { return !isFunction(n) })
	}, ast.Node(hook))

	for _, used := range a.Uses(code...) {
		if v, isVar := used.(*types.Var); isVar && v.IsField() {
			fields = append(fields, v)
		}
	}

	// The user's own function may pass an argument on to an encoder, as an interface or a type parameter.
	var passed []types.Type
	for call := range gosource.Nodes[*ast.CallExpr](code...) {
		if a.Callee(call) == nil {
			continue
		}
		for _, arg := range call.Args {
			passed = append(passed, a.Info.TypeOf(arg))
		}
	}
	for _, t := range ordered.Closure(a.encodedParts, passed...) {
		fields = append(fields, encodedFields(t)...)
	}
	return fields
}

// encodedParts returns the types into which an encoder looks from t. A type parameter stands for its type arguments.
func (a *Analysis) encodedParts(t types.Type) (parts []types.Type) {
	if parameter, isParameter := t.(*types.TypeParam); isParameter {
		return a.typeArguments(parameter)
	}
	if gotypes.IsStruct(t) {
		for _, f := range encodedFields(t) {
			parts = append(parts, f.Type())
		}
		return parts
	}
	return gotypes.Parts(t)
}

// encodedFields returns the fields of a struct that reflection can set.
func encodedFields(t types.Type) []*types.Var {
	return slices.DeleteFunc(slices.Clone(gotypes.Fields(t)), func(f *types.Var) bool {
		return !f.Exported() && !f.Embedded()
	})
}

// typeArguments returns the types that the source gives to a type parameter of a method's receiver.
func (a *Analysis) typeArguments(parameter *types.TypeParam) (arguments []types.Type) {
	method := a.FuncAround(a.Definition(parameter.Obj()))
	if method == nil || gotypes.Receiver(method) == nil {
		return nil
	}

	for _, id := range a.References(gotypes.Receiver(method).Obj()) {
		if list := a.Info.Instances[id].TypeArgs; parameter.Index() < list.Len() {
			arguments = append(arguments, list.At(parameter.Index()))
		}
	}
	return arguments
}
