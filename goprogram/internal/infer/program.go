package infer

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// Source is the input of the inference: the user's type-checked code, and what the build knows about it.
type Source struct {
	*gosource.Code
	// Constructor creates the state. It may fill tables of handlers. It is nil for the zero value.
	Constructor *types.Func
	// Examples returns texts that a method such as UnmarshalText is likely to accept.
	Examples func(parser types.Object) []string
	// OneofCases returns the structs that stand for the cases of a protobuf oneof, or nil for another type.
	OneofCases func(types.Type) []*types.Named
	// IsJSONValue reports whether messages carry a type as its JSON, which hides its parts from a command.
	IsJSONValue func(types.Type) bool
}

// Program holds what all walks through one Source share. A walk is one abstract interpretation of a method.
type Program struct {
	Source
	// globals has the package variables, as they are after initialization.
	globals *frame
	// tables has the entries of the maps and lists of handlers. A table is identified by the text of its type, since
	// most are fields of the state, which a walk does not follow.
	tables map[string][]tableEntry
	// registered has the types that gob accepts in an interface.
	registered []registration
	// fieldComparisons has the constants that each field is compared with anywhere, such as after it was stored.
	fieldComparisons map[*types.Var]*comparison
	// keyAssertions has the assertions such as m["k"].(T) anywhere in the program.
	keyAssertions []keyAssertion
	// followedAssertions has the assertions that a walk has applied to the input. Any other of the keyAssertions may
	// concern an object that a command has stored.
	followedAssertions map[*ast.TypeAssertExpr]bool
	// conversions has the fields that are converted to enumerations.
	conversions Conversions
	// handleOptions has the options that the program sets on a codec.MsgpackHandle.
	handleOptions dialect
}

// tableEntry is a handler in a table, with the constant that selects it.
type tableEntry struct {
	key   constant
	value value
}

// registration is a type that is registered with gob, and its name in the encoding.
type registration struct {
	name string
	typ  types.Type
}

// New reads the declarations of a program, and walks through its initialization.
func New(s Source) *Program {
	p := &Program{Source: s, globals: newFrame(nil), tables: map[string][]tableEntry{},
		fieldComparisons: map[*types.Var]*comparison{}, conversions: FindConversions(s.Code),
		followedAssertions: map[*ast.TypeAssertExpr]bool{}}
	p.findComparisons()
	p.findKeyAssertions()
	p.findHandleOptions()

	// The package variables, the init functions and the constructor fill the tables, and register types with gob.
	w := p.newWalk(nil)
	w.initializing = true
	w.frame = p.globals
	for _, decl := range s.Decls() {
		if group, ok := decl.(*ast.GenDecl); ok {
			w.declaration(group)
		}
	}

	run := func(fn *types.Func) {
		w.steps = 0
		w.invoke(&funcValue{declared: fn}, nil)
	}
	for _, n := range s.Initializers() {
		if init, ok := n.(*ast.FuncDecl); ok {
			run(s.Info.Defs[init.Name].(*types.Func))
		}
	}
	if s.Constructor != nil {
		run(s.Constructor)
	}
	return p
}

// findComparisons fills p.fieldComparisons. It skips tests, whose constants are expected results, and say nothing about
// the commands that the program takes.
func (p *Program) findComparisons() {
	add := func(field, operand ast.Expr, dispatches bool) {
		selector, isSelector := ast.Unparen(field).(*ast.SelectorExpr)
		c, isConstant := p.constantOf(operand)
		if !isSelector || !isConstant || p.IsTest(field.Pos()) {
			return
		}
		if v, ok := p.Info.Uses[selector.Sel].(*types.Var); ok && v.IsField() {
			p.fieldComparisons[v] = p.fieldComparisons[v].with(c, dispatches)
		}
	}

	for n := range gosource.Nodes[ast.Node](p.Files...) {
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				add(n.X, n.Y, false)
				add(n.Y, n.X, false)
			}
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, operand := range clause.(*ast.CaseClause).List {
					add(n.Tag, operand, true)
				}
			}
		}
	}
}

// Method returns the commands that fn decodes from params, which are its last parameters. It returns nil for a method
// that takes its arguments as they are.
func (p *Program) Method(fn *types.Func, params []*types.Var) *command.Method {
	a := p.newAnalysis(fn, params)
	cases := a.split(a.newCase(nil), nil)

	m := &command.Method{}
	if slices.ContainsFunc(cases, func(c *kindCase) bool { return len(c.facts.decoded) > 0 }) {
		m.Forms = a.forms(cases)
	}

	for _, c := range cases {
		m.Unknown = cmp.Or(c.whyUnknown(m.Forms != nil), m.Unknown)
	}

	if m.Forms == nil && m.Unknown == "" {
		return nil
	}
	return m
}

// whyUnknown returns why the type of this kind of command was not found, or "", for command.Method.Unknown. A method
// that has forms may read single bytes, since those select the kind.
func (c *kindCase) whyUnknown(hasForms bool) string {
	// A walk in which the kind is not bound yet may miss a type that a later walk finds. The paths are shared, so
	// isDecoded sees the results of all walks.
	isLost := func(p *inputPath) bool { return !p.isDecoded() }
	switch {
	case c.facts.unknownDecoder != "":
		return "it decodes them with " + c.facts.unknownDecoder
	case slices.ContainsFunc(c.facts.untypedDecodes, isLost):
		return "the variable that it decodes them into could have any type"
	case c.facts.readsMapByKey:
		return "it decodes them into a map"
	case c.facts.parsesBytes && !hasForms:
		return "it takes their bytes apart itself"
	}
	return ""
}

// Directive is a comment //lockstep:command, by which the user names a type of command that a walk cannot find.
type Directive struct {
	Format command.Format
	Type   types.Type
	// Package has the directive in its source.
	Package *types.Package
	// Kind, unless it is nil, is the byte before the encoding.
	Kind *byte
	// KindName is the spelling of Kind in the directive.
	KindName string
}

// CanEncode reports whether the format of a directive can encode its type. A struct of which no field can be encoded
// does not count, except in protobuf, where a message without fields still has private ones.
func (p *Program) CanEncode(d Directive) bool {
	b := shapeBuilder{analysis: &analysis{Program: p}, kindCase: &kindCase{facts: newFacts()}, format: d.Format,
		readsAll: true, dialect: p.directiveDialect(d), budget: new(maxShapes)}
	shape := b.shapeAt(&inputPath{typ: d.Type})
	fields, isStruct := d.Type.Underlying().(*types.Struct)
	isEmptied := isStruct && fields.NumFields() > 0 && shape != nil && shape.Kind == command.Struct && shape.Fields == nil
	return shape != nil && (!isEmptied || d.Format == command.Protobuf)
}

// MethodFromDirectives is like Method, but takes the types of the commands from directives. They describe the last
// parameter that is a byte slice, or else the last string. It returns nil if there is neither.
func (p *Program) MethodFromDirectives(fn *types.Func, params []*types.Var, directives []Directive) *command.Method {
	a := p.newAnalysis(fn, params)
	var data *inputPath
	for _, param := range a.params {
		if isByteSlice(param.typ) || isBytes(param.typ) && (data == nil || !isByteSlice(data.typ)) {
			data = param
		}
	}
	if data == nil {
		return nil
	}

	// No walk shows which fields are read, so each command counts as escaped.
	var cases []*kindCase
	for _, d := range directives {
		c := &kindCase{facts: newFacts(), bindings: bindings{}, names: []string{typeName(d.Type)}}
		how := decoding{format: d.Format, dialect: p.directiveDialect(d)}
		if d.Kind != nil {
			how.offset = 1
			c.bindings[data.headerField(header{width: 1})] = binding{constant: integerConstant(int64(*d.Kind),
				d.KindName)}
			c.names = []string{d.KindName}
		}

		decoded := data.decodedAs(d.Type, how)
		c.facts.addDecoded(decoded)
		c.facts.markEscaped(decoded)
		cases = append(cases, c)
	}
	return &command.Method{Forms: a.forms(cases)}
}
