package derive

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// A type with an unmarshaler may accept any JSON, whatever its structure. This file guesses that JSON from the method's
// source, so that generated calls have a chance of being accepted.

// unmarshalerShape returns the shape of a type with UnmarshalJSON or UnmarshalText.
func (d *Deriver) unmarshalerShape(t types.Type) clientjson.Shape {
	parser := gotypes.Unmarshaler(t)
	s := clientjson.Shape{Kind: clientjson.Text, Name: d.TypeName(t)}
	s.Constants, s.Guesses = d.Texts(parser)
	if gotypes.IsBasicWith(t, types.IsString) {
		s.Constants = append(s.Constants, d.constants(t)...)
	}

	// The constant "null" comes from a test for JSON's null, which says nothing about the other inputs. Generated calls
	// sometimes send null for a type with an unmarshaler anyway.
	s.Constants = slices.DeleteFunc(s.Constants, func(text string) bool { return text == "null" })
	if _, isDefined := t.(*types.Named); isDefined && gotypes.Unmarshaler(t.Underlying()) == nil {
		s.Underlying = new(d.Shape(t.Underlying()))
	}
	if parser.Name() == "UnmarshalText" {
		return s
	}

	s.Kind = clientjson.Custom
	for _, input := range d.inputTypes(parser, len(s.Constants) > 0) {
		s.Inputs = ordered.Add(s.Inputs, d.Shape(input))
	}
	s.Inputs = append(s.Inputs, d.mergedVariants(s.Inputs)...)
	return s
}

// inputTypes returns the types into which parser, an UnmarshalJSON, probably decodes its input. hasTexts says that some
// texts for it are known.
func (d *Deriver) inputTypes(parser *types.Func, hasTexts bool) []types.Type {
	// The method may be promoted from an embedded field, even from an interface.
	receiver := gotypes.Receiver(parser)
	if receiver == nil {
		return nil
	}
	finder := inputFinder{Source: d.Source, receiver: receiver, seen: map[*types.Func]bool{}}
	finder.visit(parser)

	switch {
	case len(finder.found) > 0:
		return finder.found
	case gotypes.IsNamed(receiver, "time", "Time"):
		return []types.Type{receiver}
	case receiver.TypeArgs().Len() > 0: // a generic wrapper, such as Optional[T] or Set[T]
		first := receiver.TypeArgs().At(0)
		return []types.Type{first, types.NewSlice(first), receiver.Underlying()}
	case hasTexts && d.Declaration(parser) == nil: // a library's type of a known format
		return nil
	}

	// Otherwise the JSON may be a string, the type's own structure, or its innermost first field, such as the string of
	// a wrapped sql.NullString.
	guesses := []types.Type{types.Typ[types.String], receiver.Underlying()}
	first := receiver.Underlying()
	for gotypes.Fields(first) != nil && gotypes.Unmarshaler(first) == nil {
		first = gotypes.Fields(first)[0].Type()
	}
	return append(guesses, first)
}

// mergedVariants returns further shapes for an unmarshaler that decodes its input into several structs: each later
// struct together with the fields of the first. The first struct usually holds a tag such as "type", which selects one
// of the others, so valid input needs the fields of both.
func (d *Deriver) mergedVariants(inputs []clientjson.Ref) (refs []clientjson.Ref) {
	var head []clientjson.Field
	for _, r := range inputs {
		fields := slices.Clone(d.Table.Shapes[r].Fields)
		if head == nil || fields == nil {
			head = append(head, fields...)
			continue
		}

		fields = slices.DeleteFunc(fields, func(f clientjson.Field) bool {
			return slices.ContainsFunc(head, func(other clientjson.Field) bool { return other.Name == f.Name })
		})
		refs = append(refs, d.add(nil, clientjson.Shape{Kind: clientjson.Struct, Fields: slices.Concat(head, fields)}))
	}
	return refs
}

// inputFinder collects the types into which an unmarshaler, and the user's functions that it calls, decode JSON.
type inputFinder struct {
	Source
	// receiver is the type that declares the unmarshaler.
	receiver *types.Named
	// seen has the functions that have been visited.
	seen map[*types.Func]bool
	// found has the types of the targets, in the order of the source.
	found []types.Type
}

func (f *inputFinder) visit(fn *types.Func) {
	decl := f.Declaration(fn)
	if decl == nil || f.seen[fn.Origin()] {
		return
	}
	f.seen[fn.Origin()] = true

	for call := range gosource.Nodes[*ast.CallExpr](decl) {
		f.visitCall(call, decl)
	}
}

// visitCall notes the target of e if e decodes JSON, and otherwise visits its callee. decl is the function around e.
func (f *inputFinder) visitCall(e *ast.CallExpr, decl ast.Node) {
	fn := f.Callee(e)
	if fn == nil || fn.Pkg() == nil {
		return
	}

	// Many libraries copy these functions of encoding/json, so any path with "json" counts. A false match adds a wrong
	// input. If no call matches, inputTypes guesses from the receiver.
	decodes := strings.Contains(fn.Pkg().Path(), "json") && (fn.Name() == "Unmarshal" || fn.Name() == "Decode")
	if !decodes || len(e.Args) == 0 {
		f.visit(fn)
		return
	}

	// The target is the second argument of Unmarshal, and the only argument of Decode.
	target := f.Info.TypeOf(e.Args[min(1, len(e.Args)-1)])
	if pointer, ok := target.Underlying().(*types.Pointer); ok {
		f.found = append(f.found, f.instantiated(pointer.Elem()))
		return
	}

	// The target is an interface. Each pointer that the function assigns, and that fits the interface, may be its
	// value.
	for assignment := range gosource.Nodes[*ast.AssignStmt](decl) {
		if len(assignment.Rhs) == 1 {
			pointer, isPointer := f.Info.TypeOf(assignment.Rhs[0]).(*types.Pointer)
			if isPointer && types.AssignableTo(pointer, target) {
				f.found = append(f.found, f.instantiated(pointer.Elem()))
			}
		}
	}
}

// instantiated returns t with the receiver's type arguments. It does not enter defined types, in which a type parameter
// then counts as its constraint.
func (f *inputFinder) instantiated(t types.Type) types.Type {
	switch t := t.(type) {
	case *types.TypeParam:
		if args := f.receiver.TypeArgs(); t.Index() < args.Len() {
			return args.At(t.Index())
		}
	case *types.Pointer:
		return types.NewPointer(f.instantiated(t.Elem()))
	case *types.Slice:
		return types.NewSlice(f.instantiated(t.Elem()))
	case *types.Map:
		return types.NewMap(f.instantiated(t.Key()), f.instantiated(t.Elem()))
	}
	return t
}
