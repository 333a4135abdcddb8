package infer

import (
	"go/ast"
	goconstant "go/constant"
	"go/token"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// A type with UnmarshalJSON may take any JSON value, whatever its own structure. An enumeration mostly takes a string,
// and an amount a number. This file reads the method's source to see which, and gives the type its shape.

// takesNoString reports whether the UnmarshalJSON of t, which JSON prefers to its UnmarshalText, takes no string.
func (b shapeBuilder) takesNoString(t types.Type, p *inputPath) bool {
	s := b.unmarshalerShape(t, p)
	return s.Kind != command.String && s.Kind != command.Either
}

// unmarshalerShape returns the shape of a type with UnmarshalJSON. Where the source leaves a doubt, the shape allows
// both a string and another value.
func (b shapeBuilder) unmarshalerShape(t types.Type, p *inputPath) *command.Shape {
	parser := gotypes.Method(t, "UnmarshalJSON")
	r := jsonReader{Program: b.Program, seen: map[*types.Func]bool{}}
	r.visit(parser)

	// other is the type that the method accepts besides a string. A number that it parses after unquoting is a string.
	other := r.decoded
	if other == nil && !r.unquotes {
		other = r.parsed
	}
	takesText := r.unquotes || r.seesQuotes
	if other == nil && !takesText && gotypes.IsBasicWith(t, types.IsNumeric|types.IsBoolean) {
		other, takesText = t.Underlying(), true // the source shows neither
	}

	text, value := b.textShape(t, p, parser), b.nonTextShape(t, p, other)
	switch {
	case value == nil, takesText && text.Fixed != nil:
		return text
	case !takesText:
		return value
	}
	return &command.Shape{Kind: command.Either, Fields: []command.Field{
		{Name: "Value", Shape: rawJSON(value)}, {Name: "Text", Shape: rawJSON(text)}}}
}

// nonTextShape returns the shape of the type wire, which t's UnmarshalJSON reads in place of a string. It returns nil
// if wire is nil.
func (b shapeBuilder) nonTextShape(t types.Type, p *inputPath, wire types.Type) *command.Shape {
	switch {
	case wire == nil:
		return nil
	case gotypes.IsBasicWith(wire, types.IsInteger) && gotypes.IsBasicWith(t, types.IsInteger):
		// The shape of t itself has its constants.
		return b.scalarShape(t, p, nil)
	}

	b.readsAll = true
	return b.shapeAt(p.child("json", wire))
}

// rawJSON returns the shape of a json.RawMessage that holds a value of s.
func rawJSON(s *command.Shape) *command.Shape {
	return &command.Shape{Kind: command.Encoded, Format: command.JSON, Carrier: command.RawJSON,
		Fields: []command.Field{{Shape: s}}}
}

// jsonReader collects what an UnmarshalJSON method, and the user's functions that it calls, do with their input.
type jsonReader struct {
	*Program
	// seen has the functions that have been visited.
	seen map[*types.Func]bool
	// unquotes is set if the code decodes a JSON string.
	unquotes bool
	// seesQuotes is set if the code may handle the quotes of a string itself.
	seesQuotes bool
	// decoded is the first type other than a string that the code decodes from JSON, or nil.
	decoded types.Type
	// parsed is the first type that the code parses with package strconv, or nil.
	parsed types.Type
}

// parsedTypes has the results of package strconv's parsers.
var parsedTypes = map[string]types.BasicKind{
	"strconv.Atoi": types.Int, "strconv.ParseInt": types.Int64, "strconv.ParseUint": types.Uint64,
	"strconv.ParseFloat": types.Float64, "strconv.ParseBool": types.Bool,
}

func (r *jsonReader) visit(fn *types.Func) {
	decl := r.FuncDecl(fn)
	if decl == nil || r.seen[fn.Origin()] {
		return
	}
	r.seen[fn.Origin()] = true

	for n := range ast.Preorder(decl) {
		switch n := n.(type) {
		case *ast.CallExpr:
			r.call(n)
		case *ast.SliceExpr: // as in data[1 : len(data)-1]
			r.seesQuotes = r.seesQuotes || n.Low != nil && n.High != nil
		case *ast.BasicLit:
			text := goconstant.MakeFromLiteral(n.Value, n.Kind, 0)
			hasQuote := n.Kind == token.STRING && strings.Contains(goconstant.StringVal(text), `"`)
			r.seesQuotes = r.seesQuotes || hasQuote || n.Value == `'"'`
		}
	}
}

func (r *jsonReader) call(e *ast.CallExpr) {
	fn := r.Callee(e)
	if fn == nil || fn.Pkg() == nil {
		return
	}

	kind, parses := parsedTypes[fn.FullName()]
	decodes := formatOf(fn.Pkg().Path()) == command.JSON && (fn.Name() == "Unmarshal" || fn.Name() == "Decode")
	switch {
	case fn.FullName() == "strconv.Unquote" || fn.Name() == "UnmarshalText":
		r.unquotes = true
	case parses && r.parsed == nil:
		r.parsed = types.Typ[kind]
	case decodes && len(e.Args) > 0:
		r.decodeInto(pointee(r.Info.TypeOf(e.Args[min(1, len(e.Args)-1)])))
	default:
		r.visit(fn)
	}
}

// decodeInto records that the code decodes JSON into a variable of the type t.
func (r *jsonReader) decodeInto(t types.Type) {
	switch {
	case gotypes.IsBasicWith(t, types.IsString) && gotypes.QualifiedName(t) != "encoding/json.Number":
		r.unquotes = true
	case types.IsInterface(t): // a type switch follows, mostly over float64 and string
		r.seesQuotes = true
		if r.decoded == nil {
			r.decoded = types.Typ[types.Int64]
		}
	case r.decoded == nil:
		r.decoded = t
	}
}
