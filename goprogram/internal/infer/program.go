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

// Source is the user's part of a program, type-checked.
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

// Program holds what all walks through one Source share.
type Program struct {
	Source
	// globals has the package variables, as they are after initialization.
	globals *frame
	// tables has the maps and lists of handlers. They are known by their types, since most are fields of the state.
	tables map[string][]entry
	// registered has the types that gob accepts in an interface.
	registered []registration
	// compared has the constants that a field is compared with anywhere, such as after it was stored.
	compared map[*types.Var]*comparison
	// keyAssertions has the assertions such as m["k"].(T) anywhere, and followed those that a walk has applied to the
	// input. The others may concern an object that a command has stored.
	keyAssertions []keyAssertion
	followed      map[*ast.TypeAssertExpr]bool
	// conversions has the fields that become enumerations.
	conversions Conversions
	// handle has the options that the program sets on a codec.MsgpackHandle.
	handle dialect
}

// entry is an element of a table.
type entry struct {
	key   constant
	value value
}

type registration struct {
	name string
	typ  types.Type
}

// New reads the declarations of a program, and walks through its initialization.
func New(s Source) *Program {
	p := &Program{Source: s, globals: newFrame(nil), tables: map[string][]entry{},
		compared: map[*types.Var]*comparison{}, conversions: FindConversions(s.Code),
		followed: map[*ast.TypeAssertExpr]bool{}}
	p.findComparisons()
	p.findKeyAssertions()
	p.findHandleOptions()

	w := p.newWalk(nil)
	w.initializing, w.frame = true, p.globals
	for _, decl := range s.Decls() {
		if group, ok := decl.(*ast.GenDecl); ok {
			w.declaration(group)
		}
	}

	run := func(fn *types.Func) {
		w.steps = 0
		w.invoke(&function{declared: fn}, nil)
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

// findComparisons adds the constants that the program compares fields with. Those of tests are expected results,
// and say nothing of the commands that the program takes.
func (p *Program) findComparisons() {
	add := func(field, operand ast.Expr, dispatches bool) {
		selector, isSelector := ast.Unparen(field).(*ast.SelectorExpr)
		c, isConstant := p.constantOf(operand)
		if !isSelector || !isConstant || p.IsTest(field.Pos()) {
			return
		}
		if v, ok := p.Info.Uses[selector.Sel].(*types.Var); ok && v.IsField() {
			p.compared[v] = p.compared[v].with(c, dispatches)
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

// whyUnknown returns command.Method.Unknown for one case. A method with forms may read single bytes for their kinds.
func (c *kindCase) whyUnknown(hasForms bool) string {
	// A walk in which a kind is not bound yet loses types that later walks find.
	isLost := func(p *place) bool { return !p.isDecoded() }
	switch {
	case c.facts.foreign != "":
		return "it decodes them with " + c.facts.foreign
	case slices.ContainsFunc(c.facts.untyped, isLost):
		return "the variable that it decodes them into could have any type"
	case c.facts.keyed:
		return "it decodes them into a map"
	case c.facts.parsed && !hasForms:
		return "it takes their bytes apart itself"
	}
	return ""
}

// Directive names a type of command that a walk cannot find.
type Directive struct {
	Format command.Format
	Type   types.Type
	// Package has the directive in its source.
	Package *types.Package
	// Kind, unless it is nil, is the byte before the encoding, and KindName its spelling.
	Kind     *byte
	KindName string
}

// Carries reports whether the format of a directive has a value of its type, other than an empty one.
func (p *Program) Carries(d Directive) bool {
	b := builder{analysis: &analysis{Program: p}, kindCase: &kindCase{facts: newFacts()}, format: d.Format, whole: true,
		dialect: p.directedDialect(d), room: new(maxShapes)}
	shape := b.value(&place{typ: d.Type})
	fields, isStruct := d.Type.Underlying().(*types.Struct)
	isEmptied := isStruct && fields.NumFields() > 0 && shape != nil && shape.Kind == command.Struct && shape.Fields == nil
	return shape != nil && (!isEmptied || d.Format == command.Protobuf)
}

// Directed is like Method, but takes the types of the commands from directives. They describe the last parameter that
// is a byte slice, or else the last string. It returns nil if there is neither.
func (p *Program) Directed(fn *types.Func, params []*types.Var, directives []Directive) *command.Method {
	a := p.newAnalysis(fn, params)
	var data *place
	for _, param := range a.params {
		if isByteSlice(param.typ) || isBytes(param.typ) && (data == nil || !isByteSlice(data.typ)) {
			data = param
		}
	}
	if data == nil {
		return nil
	}

	var cases []*kindCase
	for _, d := range directives {
		c := &kindCase{facts: newFacts(), bindings: bindings{}, names: []string{typeName(d.Type)}}
		how := decoding{format: d.Format, dialect: p.directedDialect(d)}
		if d.Kind != nil {
			how.offset = 1
			c.bindings[data.prefix(header{width: 1})] = binding{constant: integerConstant(int64(*d.Kind), d.KindName)}
			c.names = []string{d.KindName}
		}

		decoded := data.decodedAs(d.Type, how)
		c.facts.addDecoded(decoded)
		c.facts.use(decoded)
		cases = append(cases, c)
	}
	return &command.Method{Forms: a.forms(cases)}
}
