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

// A hook is a marshaler and an unmarshaler by which an upgrade saves a value. Its encoder ignores the tag of a renamed
// field, so the new unmarshaler would silently lose that field's data. This file finds the renamed fields that each
// hook may encode, so that the upgrade can refuse such a rename.

// describeRenames sets Renamed and HookRenames of state.Config. former has the former names of the fields with valid
// tags.
func (a *Analysis) describeRenames(d *digester, former map[*types.Var][]string) {
	config := &a.found.Config

	// A field has a label, TYPE.FIELD, for each type that is defined as its struct. TYPE is empty for an unnamed
	// struct.
	labels := map[*types.Var][]string{}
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

// hookCode is a marshaler or unmarshaler, with the user's functions that it calls.
type hookCode struct {
	*Analysis
	// code has the declarations of the method and of those functions.
	code []ast.Node
	// onlyJSON is set if the code uses neither gob, nor XML, nor a library that may be an encoder.
	onlyJSON bool
	// usesGob is set if the code uses encoding/gob, which can restore the values of interfaces.
	usesGob bool
}

// fieldsOfHook returns the fields that a hook's method and its callees name, and the fields that an encoder may reach
// from the arguments of their calls. It reads the code, and not the hook's type, since the encoded data need not lie in
// the hook's value, or not where an upgrade can look.
func (a *Analysis) fieldsOfHook(d *digester, hook *ast.FuncDecl) (fields []*types.Var) {
	isFunction := func(n ast.Node) bool { _, ok := n.(*ast.FuncDecl); return ok }
	h := &hookCode{Analysis: a, onlyJSON: true}
	h.code = ordered.Closure(func(n ast.Node) []ast.Node {
		return slices.DeleteFunc(slices.Clone(d.hashNode(n).uses), func(n ast.Node) bool { return !isFunction(n) })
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

	// The arguments of all calls count, since even a function of the user's may pass one on to an encoder, as an
	// interface or a type parameter.
	var passed []types.Type
	for call := range gosource.Nodes[*ast.CallExpr](h.code...) {
		if a.Callee(call) == nil {
			continue
		}
		for _, arg := range call.Args {
			if !h.isForwarded(arg) {
				passed = append(passed, a.Info.TypeOf(arg))
			}
		}
	}
	for _, t := range ordered.Closure(h.encodedParts, passed...) {
		fields = append(fields, h.encodedFields(t)...)
	}
	return fields
}

// isForwarded reports whether an argument is an interface parameter of a function that the hook only calls directly.
// The arguments of those calls then show its concrete types, so the parameter itself can be ignored.
func (h *hookCode) isForwarded(arg ast.Expr) bool {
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

// onlyCalls reports whether the hook's code never uses the function as a value.
func (h *hookCode) onlyCalls(function types.Object) bool {
	for name, used := range h.Uses(h.code...) {
		if f, isFunction := used.(*types.Func); isFunction && f.Origin() == function && !h.isCalled(name) {
			return false
		}
	}
	return true
}

// takesAnyType reports whether o is a function with an interface or a type parameter among its parameters, as an
// encoder has. A generic container's methods do not match, since their parameters have the concrete type arguments.
func takesAnyType(o types.Object) bool {
	signature, isFunction := o.Type().Underlying().(*types.Signature)
	if !isFunction {
		return false
	}
	return slices.ContainsFunc(slices.Collect(signature.Params().Variables()), func(v *types.Var) bool {
		return slices.ContainsFunc(gotypes.WithElements(v.Type()), types.IsInterface)
	})
}

// encodedParts returns the types that an encoder visits directly within a t. A type parameter stands for its type
// arguments.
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

// registeredWithGob returns the types that are passed directly to gob.Register, and that implement an interface.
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

// encodedFields returns the fields of a struct that reflection can set. It omits a field whose tags hide it from both
// JSON and the upgrade, as is usual for a reference to the rest of the state.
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

// typeArguments returns the types with which the source instantiates a type parameter. They may be type parameters in
// turn. For a generic function, only the calls in the hook's code count.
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

// genericOwner returns the generic type or function that declares a type parameter. For a parameter in a method's
// receiver, it returns the receiver's type.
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
