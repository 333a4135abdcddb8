package gobuild

import (
	"encoding/json"
	"fmt"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/internal/derive"
	"github.com/lockstep-raft/lockstep/goprogram/library"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// describer writes the Candid interface of a program. Its types must match those of package codec.
type describer struct {
	*gosource.Code
	*diagnostics
	classifier *typeClassifier
	// isFSM is set if the program is a raft.FSM.
	isFSM bool

	// leftOutWarnings has the warnings about the methods that no message can call.
	leftOutWarnings []string
	named           []types.Type
	names           []string // of named
	definitions     []string
	unmarshalers    []string // the names of the compound types with a JSON of their own
	goNames         metadata.Names
	shapes          *derive.Deriver
	hasJSONValues   bool
}

// newDescriber returns a describer for one call of describe.
func newDescriber(s *source) *describer {
	return &describer{Code: s.Code, diagnostics: &s.diagnostics, classifier: &s.classifier, isFSM: s.fsm != nil,
		shapes: newDeriver(s.Code)}
}

// describe returns the program's Candid interface. It removes the methods that no message can call from the program.
func (d *describer) describe(p *program) string {
	p.names = metadata.Names{Methods: map[string]string{}, Fields: map[string]string{}}
	d.goNames = p.names
	service := "service : " + d.constructor(p) + " -> {\n"

	var offered, leftOut []method
	for _, m := range p.methods {
		obstacle := d.classifier.obstacleOf(m)
		if obstacle != "" && m.isGuessed {
			d.leaveOutGetter(m, obstacle)
			continue
		}
		if obstacle != "" {
			leftOut = append(leftOut, m)
			d.leaveOut(m, obstacle)
			continue
		}
		offered = append(offered, m)
		p.names.Methods[m.name] = m.fn.Name()
		service += fmt.Sprintf("  \"%s\" : %s;\n", m.name, d.signature(m))
	}

	p.methods = offered
	p.hasJSONValues = d.hasJSONValues
	for _, m := range leftOut {
		p.leftOut = append(p.leftOut, m.fn.Name())
	}
	if len(leftOut) > 0 && !slices.ContainsFunc(offered, func(m method) bool { return m.kind == update }) {
		d.refusals = append(d.refusals, d.leftOutWarnings...)
		d.refuse(p.constructor.Pos(), "%s has no update left, so clients could change nothing", d.TypeName(p.state))
	}
	if len(d.unmarshalers) > 0 {
		d.definitions = append(d.definitions, candid.GoUnmarshalersComment+strings.Join(d.unmarshalers, " ")+"\n")
	}
	header := metadata.InterfaceHeader + metadata.JSONLine
	// The constructor of a raft.FSM takes only constants, which the build reads too.
	if !d.isFSM && newNeedsJSON(d.Code, p) {
		header += metadata.NewJSONLine
	}
	return header + strings.Join(d.definitions, "") + service + "}\n" + p.names.Comment()
}

// appliesLog reports whether fn is the Apply of a raft.FSM.
func appliesLog(fn *types.Func) bool {
	params := gotypes.Params(fn)
	takesLog := len(params) == 1 &&
		gotypes.IsNamed(gotypes.WithoutPointer(params[0].Type()), library.HashicorpRaft, "Log")
	return fn.Name() == "Apply" && takesLog
}

// leaveOut reports a method that no message can call.
func (d *describer) leaveOut(m method, obstacle string) {
	if appliesLog(m.fn) {
		d.refuse(m.fn.Pos(), "Apply makes this package a raft.FSM, which also needs Snapshot() (raft.FSMSnapshot, error) "+
			"and Restore(io.ReadCloser) error")
		return
	}

	format := "%s is left out, and nothing will call it: %s. If that is intended, write //lockstep:ignore above it"
	if !d.IsEditable(m.fn) {
		format = "%s is left out, and nothing will call it: %s"
	}
	d.warn(m.fn.Pos(), format, m.fn.Name(), obstacle)
	d.leftOutWarnings = append(d.leftOutWarnings, d.warnings[len(d.warnings)-1])
}

// leaveOutGetter warns of a getter that is no query because of its types. The verdict does not name it, as it does the
// methods of leaveOut: the user has not asked for it, and the fields that it reads are compared anyway.
func (d *describer) leaveOutGetter(m method, obstacle string) {
	asked := m
	asked.isGuessed = false

	var advice string
	if remaining := d.classifier.obstacleOf(asked); remaining != "" {
		obstacle = remaining
		advice = ". If that is intended, write //lockstep:ignore above it"
	} else {
		obstacle += ", except as JSON"
		advice = ". Write //lockstep:query above it to allow that, or else //lockstep:ignore"
	}
	if !d.IsEditable(m.fn) {
		advice = ""
	}
	d.warn(m.fn.Pos(), "the getter %s is not a query: %s%s", m.fn.Name(), obstacle, advice)
}

// constructor returns the parameters of New, without its options.
func (d *describer) constructor(p *program) string {
	params := gotypes.Params(p.constructor)
	last := len(params) - 1
	if p.constructor.Signature().Variadic() && d.classifier.obstacle(params[last].Type(), inCandid) != "" {
		p.options = true
	}
	params = p.constructorParams()

	if obstacle := d.classifier.paramsObstacle(params, asArgument); obstacle != "" {
		d.refuse(p.constructor.Pos(), "New: %s. Its parameters are the install argument, so let New create such a "+
			"value itself, or take it as an option: New is called without its final ...Option", obstacle)
		return "()"
	}
	return d.params(params)
}

// constructorParams returns the parameters of New that an installation sets.
func (p *program) constructorParams() []*types.Var {
	params := gotypes.Params(p.constructor)
	if p.options {
		return params[:len(params)-1]
	}
	return params
}

func (d *describer) signature(m method) string {
	signature := "() -> (bool)"
	if m.kind != property {
		signature = d.params(gotypes.Params(m.fn)) + " -> " + d.results(m.fn)
	}
	if m.kind != update {
		signature += " query"
	}
	return signature
}

func (d *describer) params(params []*types.Var) string {
	var list []string
	for _, v := range params {
		if t := d.typ(v.Type()); v.Name() == "" || v.Name() == "_" {
			list = append(list, t)
		} else {
			list = append(list, fmt.Sprintf(`"%s" : %s`, v.Name(), t))
		}
	}
	return "(" + strings.Join(list, ", ") + ")"
}

func (d *describer) results(fn *types.Func) string {
	if returnsAny(fn) {
		return "(variant { Ok : text; Err : text })"
	}

	results, fails := gotypes.Results(fn)
	var list []string
	for _, t := range results {
		list = append(list, d.typ(t))
	}
	if !fails {
		return "(" + strings.Join(list, ", ") + ")"
	}
	ok := "null"
	if len(list) == 1 {
		ok = list[0]
	} else if len(list) > 1 {
		ok = "record { " + strings.Join(list, "; ") + " }"
	}
	return "(variant { Ok : " + ok + "; Err : text })"
}

var basicTypes = map[types.BasicKind]string{
	types.Bool: "bool", types.String: "text", types.Float32: "float32", types.Float64: "float64",
	types.Int: "int64", types.Int8: "int8", types.Int16: "int16", types.Int32: "int32", types.Int64: "int64",
	types.Uint: "nat64", types.Uint8: "nat8", types.Uint16: "nat16", types.Uint32: "nat32", types.Uint64: "nat64",
}

// typ returns the Candid type of t, for which there is no obstacle.
func (d *describer) typ(t types.Type) string {
	t = types.Unalias(t)
	basic, isBasic := t.Underlying().(*types.Basic)
	_, isDefined := t.(*types.Named)
	switch {
	case gotypes.IsNamed(t, "time", "Time"):
		return `record { "time.sec" : int64; "time.nsec" : nat32 }`
	case gotypes.IsNamed(t, "time", "Duration"):
		return `record { "time.Duration" : int64 }`
	case isBasic && basicTypes[basic.Kind()] != "" && (basic.Kind() != types.String || !gotypes.IsText(t)):
		return basicTypes[basic.Kind()]
	case gotypes.IsText(t) && !gotypes.EmbedsText(t):
		return d.define(t, d.text)
	case d.classifier.isJSONValue(t):
		return d.jsonValue(t)
	case isDefined || tagsComment(t) != "":
		name := d.define(t, func(t types.Type) string { return d.compound(t) + ";" + tagsComment(t) })
		if gotypes.Method(t, "UnmarshalJSON") != nil || gotypes.Method(t, "UnmarshalJSONFrom") != nil {
			d.unmarshalers = ordered.Add(d.unmarshalers, name)
		}
		return name
	}
	return d.compound(t)
}

var notInIdentifier = regexp.MustCompile(`\W`)

// define returns the name of a Candid type for t, which may be recursive. body returns the rest of its line.
func (d *describer) define(t types.Type, body func(types.Type) string) string {
	if i := slices.IndexFunc(d.named, func(other types.Type) bool { return types.Identical(t, other) }); i >= 0 {
		return d.names[i]
	}
	name := "Unnamed" // a JSON value, or a struct that has tags or embeds a type with UnmarshalText
	if named, ok := t.(*types.Named); ok {
		name = notInIdentifier.ReplaceAllString(named.Obj().Name(), "_")
	}
	if name = strings.ToUpper(name[:1]) + name[1:]; slices.Contains(d.names, name) { // Candid's keywords are lower case
		name = fmt.Sprintf("%s__%d", name, len(d.names))
	}
	d.named, d.names = append(d.named, t), append(d.names, name)
	definition := body(t)
	d.definitions = append(d.definitions, fmt.Sprintf("type %s = %s\n", name, definition))
	return name
}

// text returns the definition of a type with UnmarshalText, in the form that candid.Type.GoExamples reads.
func (d *describer) text(t types.Type) string {
	examples, _ := json.Marshal(parserExamples(d.Code, gotypes.Method(t, "UnmarshalText"))) // strings always marshal
	return "text; //lockstep:examples " + string(examples)
}

func (d *describer) compound(t types.Type) string {
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return "opt " + d.typ(u.Elem())
	case *types.Slice:
		return "vec " + d.typ(u.Elem())
	case *types.Array:
		return "vec " + d.typ(u.Elem())
	case *types.Map:
		return "vec record { " + d.typ(u.Key()) + "; " + d.typ(u.Elem()) + " }"
	case *types.Struct:
		return d.record(u)
	}
	return d.oneof(d.classifier.oneofCases(t))
}

func (d *describer) oneof(cases []*types.Named) string {
	var list []string
	for _, wrapper := range cases {
		f := wrapper.Underlying().(*types.Struct).Field(0)
		list = append(list, fmt.Sprintf(`"%s" : %s`, codec.SnakeCase(f.Name()), d.typ(f.Type())))
	}
	return "opt variant { " + strings.Join(list, "; ") + " }"
}

func (d *describer) record(s *types.Struct) string {
	var fields []string
	for _, f := range gotypes.SentFields(s) {
		name := codec.SnakeCase(f.Name())
		d.goNames.AddField(name, f.Name())
		fields = append(fields, fmt.Sprintf(`"%s" : %s`, name, d.typ(f.Type())))
	}
	return "record { " + strings.Join(fields, "; ") + " }"
}
