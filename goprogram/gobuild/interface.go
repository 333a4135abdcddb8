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

// describer writes the Candid interface of a program: a type for each method's parameters and results, and the
// definitions that those use. The types must match the encoding of package codec, which runs inside the module.
type describer struct {
	*gosource.Code
	*diagnostics
	classifier *typeClassifier
	// isFSM is set if the program is a raft.FSM.
	isFSM bool

	// leftOutWarnings has the warnings about the methods that no message can call.
	leftOutWarnings []string
	// definedTypes has the Go types that have a Candid definition.
	definedTypes []types.Type
	// definedNames has the Candid name of each of definedTypes.
	definedNames []string
	// definitions has the lines that precede the service, such as "type Cart = record { ... };".
	definitions []string
	// unmarshalers has the Candid names of the compound types that decode their own JSON.
	unmarshalers []string
	// goNames maps Candid names back to Go names. It shares its maps with program.names.
	goNames metadata.Names
	// shapes derives the JSON of the types that are sent as JSON values, for their examples.
	shapes *derive.Deriver
	// hasJSONValues is set once the interface has a JSON value.
	hasJSONValues bool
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
		reason := d.classifier.whyUncallable(m)
		if reason != "" && m.isInferredGetter {
			d.leaveOutGetter(m, reason)
			continue
		}
		if reason != "" {
			leftOut = append(leftOut, m)
			d.leaveOut(m, reason)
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

	// A program without an update is useless, so the warnings that explain why become refusals.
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

// leaveOut warns that no message can call m, for the given reason. It refuses an Apply(*raft.Log) instead, since that
// means an incomplete raft.FSM.
func (d *describer) leaveOut(m method, reason string) {
	if appliesLog(m.fn) {
		d.refuse(m.fn.Pos(),
			"Apply makes this package a raft.FSM, which also needs Snapshot() (raft.FSMSnapshot, error) "+
				"and Restore(io.ReadCloser) error")
		return
	}

	format := "%s is left out, and nothing will call it: %s. If that is intended, write //lockstep:ignore above it"
	if !d.IsEditable(m.fn) {
		format = "%s is left out, and nothing will call it: %s"
	}
	d.warn(m.fn.Pos(), format, m.fn.Name(), reason)
	d.leftOutWarnings = append(d.leftOutWarnings, d.warnings[len(d.warnings)-1])
}

// leaveOutGetter warns of an inferred getter that cannot be a query because of its types. Unlike a method of leaveOut,
// it is not named in verdicts: the user has not asked for it, and the fields that it reads are compared anyway.
func (d *describer) leaveOutGetter(m method, reason string) {
	// The advice depends on whether //lockstep:query would help, with which the types may be sent as JSON.
	asked := m
	asked.isInferredGetter = false

	var advice string
	if remaining := d.classifier.whyUncallable(asked); remaining != "" {
		reason = remaining
		advice = ". If that is intended, write //lockstep:ignore above it"
	} else {
		reason += ", except as JSON"
		advice = ". Write //lockstep:query above it to allow that, or else //lockstep:ignore"
	}
	if !d.IsEditable(m.fn) {
		advice = ""
	}
	d.warn(m.fn.Pos(), "the getter %s is not a query: %s%s", m.fn.Name(), reason, advice)
}

// constructor returns the Candid parameters of New. If no Candid value can stand for a final variadic parameter, such
// as ...Option, it omits that parameter and sets p.omitsOptions.
func (d *describer) constructor(p *program) string {
	params := gotypes.Params(p.constructor)
	last := len(params) - 1
	if p.constructor.Signature().Variadic() && d.classifier.whyUnsupported(params[last].Type(), candidOnly) != "" {
		p.omitsOptions = true
	}
	params = p.constructorParams()

	if reason := d.classifier.whyParamsUnsupported(params, argumentJSON); reason != "" {
		d.refuse(p.constructor.Pos(), "New: %s. Its parameters are the install argument, so let New create such a "+
			"value itself, or take it as an option: New is called without its final ...Option", reason)
		return "()"
	}
	return d.params(params)
}

// constructorParams returns the parameters of New that an installation sets.
func (p *program) constructorParams() []*types.Var {
	params := gotypes.Params(p.constructor)
	if p.omitsOptions {
		return params[:len(params)-1]
	}
	return params
}

// signature returns the Candid type of m, such as `("key" : text) -> (int64) query`.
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
		if t := d.candidType(v.Type()); v.Name() == "" || v.Name() == "_" {
			list = append(list, t)
		} else {
			list = append(list, fmt.Sprintf(`"%s" : %s`, v.Name(), t))
		}
	}
	return "(" + strings.Join(list, ", ") + ")"
}

// results returns the Candid results of fn. If fn can fail, they are one variant: Ok has the other results, and Err the
// text of the error. A result of type any is sent as a text with its JSON.
func (d *describer) results(fn *types.Func) string {
	if returnsAny(fn) {
		return "(variant { Ok : text; Err : text })"
	}

	results, fails := gotypes.Results(fn)
	var list []string
	for _, t := range results {
		list = append(list, d.candidType(t))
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

// basicTypes maps the basic types that a message can carry to their Candid types.
var basicTypes = map[types.BasicKind]string{
	types.Bool: "bool", types.String: "text", types.Float32: "float32", types.Float64: "float64",
	types.Int: "int64", types.Int8: "int8", types.Int16: "int16", types.Int32: "int32", types.Int64: "int64",
	types.Uint: "nat64", types.Uint8: "nat8", types.Uint16: "nat16", types.Uint32: "nat32", types.Uint64: "nat64",
}

// candidType returns the Candid type of t, which a message must be able to carry.
func (d *describer) candidType(t types.Type) string {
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
		return d.define(t, d.textDefinition)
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

// define returns the name of the Candid definition for t, and adds the definition at its first use. body returns the
// text after "type NAME = ".
func (d *describer) define(t types.Type, body func(types.Type) string) string {
	if i := slices.IndexFunc(d.definedTypes, func(other types.Type) bool { return types.Identical(t, other) }); i >= 0 {
		return d.definedNames[i]
	}

	// The name begins with a capital, since Candid's keywords are lower case. Types of two packages may share a name.
	name := "Unnamed" // a JSON value, or a struct that has tags or embeds a type with UnmarshalText
	if named, ok := t.(*types.Named); ok {
		name = notInIdentifier.ReplaceAllString(named.Obj().Name(), "_")
	}
	name = strings.ToUpper(name[:1]) + name[1:]
	if slices.Contains(d.definedNames, name) {
		name = fmt.Sprintf("%s__%d", name, len(d.definedNames))
	}

	// The name is recorded before the body is written, since t may contain itself.
	d.definedTypes = append(d.definedTypes, t)
	d.definedNames = append(d.definedNames, name)
	definition := body(t)
	d.definitions = append(d.definitions, fmt.Sprintf("type %s = %s\n", name, definition))
	return name
}

// textDefinition returns the definition of a type with UnmarshalText, in the form that candid.Type.GoExamples reads.
func (d *describer) textDefinition(t types.Type) string {
	examples, _ := json.Marshal(parserExamples(d.Code, gotypes.Method(t, "UnmarshalText"))) // strings always marshal
	return "text; //lockstep:examples " + string(examples)
}

// compound returns the Candid type of a pointer, slice, array, map, struct or protobuf oneof.
func (d *describer) compound(t types.Type) string {
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return "opt " + d.candidType(u.Elem())
	case *types.Slice:
		return "vec " + d.candidType(u.Elem())
	case *types.Array:
		return "vec " + d.candidType(u.Elem())
	case *types.Map:
		return "vec record { " + d.candidType(u.Key()) + "; " + d.candidType(u.Elem()) + " }"
	case *types.Struct:
		return d.record(u)
	}
	return d.oneof(d.classifier.oneofCases(t))
}

// oneof returns an optional variant with the single field of each case of a protobuf oneof.
func (d *describer) oneof(cases []*types.Named) string {
	var list []string
	for _, wrapper := range cases {
		f := wrapper.Underlying().(*types.Struct).Field(0)
		list = append(list, fmt.Sprintf(`"%s" : %s`, codec.SnakeCase(f.Name()), d.candidType(f.Type())))
	}
	return "opt variant { " + strings.Join(list, "; ") + " }"
}

func (d *describer) record(s *types.Struct) string {
	var fields []string
	for _, f := range gotypes.SentFields(s) {
		name := codec.SnakeCase(f.Name())
		d.goNames.AddField(name, f.Name())
		fields = append(fields, fmt.Sprintf(`"%s" : %s`, name, d.candidType(f.Type())))
	}
	return "record { " + strings.Join(fields, "; ") + " }"
}
