package infer

import (
	"go/ast"
	goconstant "go/constant"
	"go/token"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// value is the abstract value of an expression in a walk (walk.go). It is an input, *cell, *structValue, *listValue,
// *stream, convertedBytes, *funcValue, tuple or constant, or nil if nothing is known.
type value any

// input is a part of the method's arguments, or of a value that is decoded from them.
type input struct {
	at *inputPath
	// offset is the number of bytes that are cut off at the front, as in data[1:].
	offset int
}

// cell is a variable. As a value, it is a pointer to that variable.
type cell struct {
	typ   types.Type
	value value
	// escaped is set once code that the walk does not follow may read the variable.
	escaped bool
}

// structValue is a struct that the program has built. A field without a cell is unknown.
type structValue struct {
	typ    types.Type
	fields map[*types.Var]*cell
}

// listValue is a slice or an array that the program has built. One item stands for all its elements.
type listValue struct{ item *cell }

// stream is a reader or a decoder over bytes of the input.
type stream struct {
	input
	// format is "" for a plain reader.
	format  command.Format
	dialect dialect
	// index counts the values that a decoder has read.
	index int
}

// convertedBytes is the result of a library's function for some bytes of the input, such as their decompression. by
// names the function.
type convertedBytes struct{ by string }

// funcValue is a declared function or a literal.
type funcValue struct {
	// declared is nil for a literal.
	declared *types.Func
	// receiver is the x of a method value x.f.
	receiver value
	// bound is set if the receiver is not among the arguments of a call.
	bound bool
	// typeArgs has the type arguments of a generic function.
	typeArgs []types.Type

	literal *ast.FuncLit
	// outer is the frame whose variables the literal captures.
	outer *frame
}

// tuple is the results of a call.
type tuple []value

// constant is an integer or a string. name is its spelling in the source, unless that is a plain number or string.
type constant struct {
	value goconstant.Value
	name  string
}

func integerConstant(n int64, name string) constant { return constant{goconstant.MakeInt64(n), name} }

// constantOf returns the value of e, if that is a constant integer or string.
func (p *Program) constantOf(e ast.Expr) (c constant, ok bool) {
	c.value = p.Info.Types[e].Value
	if c.value == nil || c.value.Kind() != goconstant.Int && c.value.Kind() != goconstant.String {
		return constant{}, false
	}

	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		c.name = e.Name
	case *ast.SelectorExpr:
		c.name = e.Sel.Name
	case *ast.BasicLit:
		if e.Kind == token.CHAR {
			c.name = e.Value
		}
	case *ast.CallExpr: // such as byte(kindPut)
		if p.Info.Types[e.Fun].IsType() {
			inner, _ := p.constantOf(e.Args[0])
			c.name = inner.name
		}
	}
	return c, true
}

func (c constant) isString() bool { return c.value.Kind() == goconstant.String }

func (c constant) equals(other constant) bool {
	return c.value.Kind() == other.value.Kind() && goconstant.Compare(c.value, token.EQL, other.value)
}

// text returns a string as it is, and an integer in decimal.
func (c constant) text() string {
	if c.isString() {
		return goconstant.StringVal(c.value)
	}
	return c.value.ExactString()
}

// title returns the name of the kind of command that c selects.
func (c constant) title() string {
	if c.name == "" || c.isString() && c.text() != "" {
		return c.text()
	}
	return c.name
}

// frame holds the variables of a call.
type frame struct {
	// outer is the enclosing scope: the frame that a closure captures, or that of the package variables.
	outer     *frame
	variables map[types.Object]*cell
	typeArgs  map[*types.TypeParam]types.Type

	// results has the cells of named results.
	results []*cell
	// returned has the operands of each return statement so far.
	returned []tuple
	// deferred has the deferred calls, which are evaluated after the body.
	deferred []*ast.CallExpr
	// breaks counts the break statements so far.
	breaks int
}

func newFrame(outer *frame) *frame {
	return &frame{outer: outer, variables: map[types.Object]*cell{}, typeArgs: map[*types.TypeParam]types.Type{}}
}

// lookup returns a variable, or nil.
func (f *frame) lookup(o types.Object) *cell {
	for ; f != nil; f = f.outer {
		if c := f.variables[o]; c != nil {
			return c
		}
	}
	return nil
}

// concrete returns t with the frame's type arguments in the place of type parameters.
func (f *frame) concrete(t types.Type) types.Type {
	switch t := types.Unalias(t).(type) {
	case *types.TypeParam:
		for ; f != nil; f = f.outer {
			if arg := f.typeArgs[t]; arg != nil {
				return arg
			}
		}
	case *types.Pointer:
		return types.NewPointer(f.concrete(t.Elem()))
	case *types.Slice:
		return types.NewSlice(f.concrete(t.Elem()))
	case *types.Named:
		if args := f.concreteList(t.TypeArgs()); args != nil {
			if instance, err := types.Instantiate(nil, t.Origin(), args, false); err == nil {
				return instance
			}
		}
	}
	return t
}

func (f *frame) concreteList(list *types.TypeList) (args []types.Type) {
	for t := range list.Types() {
		args = append(args, f.concrete(t))
	}
	return args
}

// pointee returns t without its pointers.
func pointee(t types.Type) types.Type {
	for range 8 { // a pointer type may point to itself
		if p, ok := t.Underlying().(*types.Pointer); ok {
			t = p.Elem()
		}
	}
	return types.Unalias(t)
}

func pointsToStruct(t types.Type) bool { return gotypes.IsPointer(t) && gotypes.IsStruct(pointee(t)) }

func isByte(t types.Type) bool {
	b, ok := t.Underlying().(*types.Basic)
	return ok && b.Kind() == types.Byte
}

func isByteSlice(t types.Type) bool {
	s, ok := t.Underlying().(*types.Slice)
	return ok && isByte(s.Elem())
}

// isBytes reports whether t is a byte slice or a string, and so may hold an encoding.
func isBytes(t types.Type) bool { return isByteSlice(t) || gotypes.IsBasicWith(t, types.IsString) }

// elemOf returns the type of the elements of a slice or an array, or nil.
func elemOf(t types.Type) types.Type {
	switch t := t.Underlying().(type) {
	case *types.Slice:
		return t.Elem()
	case *types.Array:
		return t.Elem()
	}
	return nil
}

// typeName returns the name of a type or of the one that it points to, or "".
func typeName(t types.Type) string {
	if named, ok := pointee(t).(*types.Named); ok {
		return named.Obj().Name()
	}
	return ""
}
