package upgrade

import (
	"go/ast"
	"go/types"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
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

// hookCode is a marshaler with the user's functions that it calls.
type hookCode struct {
	*Analysis
	code []ast.Node
	// onlyJSON is set if it uses neither gob, nor XML, nor a library that may be an encoder.
	onlyJSON bool
	// usesGob is set if it uses encoding/gob, which can restore the values of interfaces.
	usesGob bool
}

// fieldsOfHook returns the fields that a marshaler and its callees name, or that an encoder may reach from their calls.
// A hook's data need not lie in its value, or not where an upgrade can look.
func (a *Analysis) fieldsOfHook(d *digester, hook *ast.FuncDecl) (fields []*types.Var) {
	isFunction := func(n ast.Node) bool { _, ok := n.(*ast.FuncDecl); return ok }
	h := &hookCode{Analysis: a, onlyJSON: true}
	h.code = ordered.Closure(func(n ast.Node) []ast.Node {
		return slices.DeleteFunc(slices.Clone(d.partOf(n).uses), func(n ast.Node) bool { return !isFunction(n) })
	}, ast.Node(hook))

	for _, used := range a.Uses(h.code...) {
		if v, isVar := used.(*types.Var); isVar && v.IsField() {
			fields = append(fields, v)
		}
		if pkg := used.Pkg(); pkg != nil && !a.Owns(pkg) {
			h.usesGob = h.usesGob || pkg.Path() == "encoding/gob"
			mayEncode := pkg.Path() == "encoding/xml" || (!a.IsStandard(pkg.Path()) && takesAnyType(used))
			h.onlyJSON = h.onlyJSON && !h.usesGob && !mayEncode
		}
	}

	// The user's own function may pass an argument on to an encoder, as an interface or a type parameter.
	var passed []types.Type
	for call := range gosource.Nodes[*ast.CallExpr](h.code...) {
		if a.Callee(call) == nil {
			continue
		}
		for _, arg := range call.Args {
			if !h.isPassedOn(arg) {
				passed = append(passed, a.Info.TypeOf(arg))
			}
		}
	}
	for _, t := range ordered.Closure(h.encodedParts, passed...) {
		fields = append(fields, h.encodedFields(t)...)
	}
	return fields
}

// isPassedOn reports whether an argument is an interface parameter of a function that the hook only calls by its name.
// The arguments of those calls then stand for it.
func (h *hookCode) isPassedOn(arg ast.Expr) bool {
	name, _ := arg.(*ast.Ident)
	v, isVar := h.Info.Uses[name].(*types.Var)
	if !isVar || !types.IsInterface(v.Type()) {
		return false
	}
	if _, isGeneric := v.Type().(*types.TypeParam); isGeneric { // encodedParts finds its type arguments
		return false
	}
	return slices.ContainsFunc(h.code, func(n ast.Node) bool {
		decl := n.(*ast.FuncDecl)
		return gosource.Has(decl.Type.Params, v.Pos()) && h.onlyCalls(h.Info.Defs[decl.Name])
	})
}

// onlyCalls reports whether the hook never uses a function as a value.
func (h *hookCode) onlyCalls(function types.Object) bool {
	for name, used := range h.Uses(h.code...) {
		if f, isFunction := used.(*types.Func); isFunction && f.Origin() == function && !h.isCalled(name) {
			return false
		}
	}
	return true
}

// takesAnyType reports whether o is a function with an interface or a type parameter among its parameters, as an
// encoder has. The methods of a generic container have their type arguments there.
func takesAnyType(o types.Object) bool {
	signature, isFunction := o.Type().Underlying().(*types.Signature)
	if !isFunction {
		return false
	}
	return slices.ContainsFunc(slices.Collect(signature.Params().Variables()), func(v *types.Var) bool {
		return slices.ContainsFunc(gotypes.WithElements(v.Type()), types.IsInterface)
	})
}

// encodedParts returns the types into which an encoder looks from t. A type parameter stands for its type arguments.
func (h *hookCode) encodedParts(t types.Type) (parts []types.Type) {
	if parameter, isParameter := t.(*types.TypeParam); isParameter {
		return h.typeArguments(parameter)
	}
	if h.usesGob && types.IsInterface(t) {
		return h.registeredWithGob(t.Underlying().(*types.Interface))
	}
	if gotypes.IsStruct(t) {
		for _, f := range h.encodedFields(t) {
			parts = append(parts, f.Type())
		}
		return parts
	}
	return gotypes.Parts(t)
}

// registeredWithGob returns the types that fit an interface, of those that the calls of gob.Register name directly.
func (a *Analysis) registeredWithGob(in *types.Interface) (registered []types.Type) {
	for call := range gosource.Nodes[*ast.CallExpr](a.Files...) {
		if name := a.CalleeName(call); name != "encoding/gob.Register" && name != "encoding/gob.RegisterName" {
			continue
		}
		if t := a.Info.TypeOf(call.Args[len(call.Args)-1]); types.Implements(t, in) {
			registered = append(registered, t)
		}
	}
	return registered
}

// encodedFields returns the fields of a struct that reflection can set, unless tags keep both the encoder and the
// upgrade from them, as for a reference to the rest of the state.
func (h *hookCode) encodedFields(t types.Type) (fields []*types.Var) {
	s, isStruct := t.Underlying().(*types.Struct)
	for i := 0; isStruct && i < s.NumFields(); i++ {
		f, tag := s.Field(i), reflect.StructTag(s.Tag(i))
		isLeftOut := h.onlyJSON && tag.Get("json") == "-" && state.Skipped(tag)
		if (f.Exported() || f.Embedded()) && !isLeftOut {
			fields = append(fields, f)
		}
	}
	return fields
}

// typeArguments returns the types that the source gives to a type parameter. They may be parameters in turn. For a
// function, only the hook's own calls count.
func (h *hookCode) typeArguments(parameter *types.TypeParam) (arguments []types.Type) {
	owner := h.genericOwner(parameter)
	_, isFunction := owner.(*types.Func)
	for _, id := range h.References(owner) {
		inHook := slices.ContainsFunc(h.code, func(n ast.Node) bool { return gosource.Has(n, id.Pos()) })
		list := h.Info.Instances[id].TypeArgs
		if parameter.Index() < list.Len() && (inHook || !isFunction) {
			arguments = append(arguments, list.At(parameter.Index()))
		}
	}
	return arguments
}

// genericOwner returns the type or function that has a type parameter. For that of a receiver, it is the type.
func (a *Analysis) genericOwner(parameter *types.TypeParam) types.Object {
	for _, outer := range a.Enclosing(a.Definition(parameter.Obj())) {
		switch outer := outer.(type) {
		case *ast.TypeSpec:
			return a.Info.Defs[outer.Name]
		case *ast.FuncDecl:
			fn, _ := a.Info.Defs[outer.Name].(*types.Func)
			if fn != nil && outer.Recv != nil && gosource.Has(outer.Recv, parameter.Obj().Pos()) {
				return gotypes.Receiver(fn).Obj()
			}
			return a.Info.Defs[outer.Name]
		}
	}
	return nil
}
