package gopackage

import (
	"encoding/json"
	"fmt"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/gopackage/gonames"
	"github.com/lockstep-raft/lockstep/internal/gopackage/gotypes"
	"github.com/lockstep-raft/lockstep/internal/gopackage/guest/codec"
	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
)

// describer writes the Candid interface of a program. Its types must match those of package codec.
type describer struct {
	*source
	named       []types.Type
	names       []string // of named
	definitions []string
	goNames     gonames.Names
	obstacle    string // why no message can carry a type of the current signature, or ""
}

// describe returns the program's Candid interface. It removes the methods that no message can call from the program.
func (s *source) describe(p *program) string {
	p.names = gonames.Names{Methods: map[string]string{}, Fields: map[string]string{}}
	d := &describer{source: s, goNames: p.names}
	service := "service : " + d.constructor(p) + " -> {\n"

	var offered, leftOut []method
	for _, m := range p.methods {
		signature, obstacle := "", "it has type parameters"
		if m.fn.Signature().TypeParams() == nil {
			signature, obstacle = d.try(func() string { return d.signature(m) })
		}
		if obstacle != "" && m.isGuessed {
			continue
		}
		if obstacle != "" {
			leftOut = append(leftOut, m)
			s.leaveOut(m, obstacle)
			continue
		}
		offered = append(offered, m)
		p.names.Methods[m.name] = m.fn.Name()
		service += fmt.Sprintf("  \"%s\" : %s;\n", m.name, signature)
	}

	p.methods = offered
	for _, m := range leftOut {
		p.leftOut = append(p.leftOut, m.fn.Name())
	}
	if len(leftOut) > 0 && !slices.ContainsFunc(offered, func(m method) bool { return m.kind == update }) {
		s.refusals = append(s.refusals, s.leftOut...)
		s.refuse(p.constructor.Pos(), "%s has no update left, so clients could change nothing", s.typeName(p.state))
	}
	header := metadata.InterfaceHeader + metadata.JSONLine
	return header + strings.Join(d.definitions, "") + service + "}\n" + p.names.Comment()
}

// appliesLog reports whether fn is the Apply of a raft.FSM.
func appliesLog(fn *types.Func) bool {
	params := gotypes.Params(fn)
	takesLog := len(params) == 1 &&
		gotypes.IsNamed(gotypes.WithoutPointer(params[0].Type()), "github.com/hashicorp/raft", "Log")
	return fn.Name() == "Apply" && takesLog
}

// leaveOut reports a method that no message can call.
func (s *source) leaveOut(m method, obstacle string) {
	if appliesLog(m.fn) {
		s.refuse(m.fn.Pos(), "Apply makes this package a raft.FSM, which also needs Snapshot() (raft.FSMSnapshot, error) "+
			"and Restore(io.ReadCloser) error")
		return
	}

	format := "%s is left out, and nothing will call it: %s. If that is intended, write //lockstep:ignore above it"
	if !s.isEditable(m.fn) {
		format = "%s is left out, and nothing will call it: %s"
	}
	s.warn(m.fn.Pos(), format, m.fn.Name(), obstacle)
	s.leftOut = append(s.leftOut, s.warnings[len(s.warnings)-1])
}

// try returns the result of describe, or why a message cannot carry one of its types. It then defines none of them.
func (d *describer) try(describe func() string) (text, obstacle string) {
	before := *d
	if text = describe(); d.obstacle != "" {
		obstacle = d.obstacle
		*d = before
	}
	return text, obstacle
}

// constructor returns the parameters of New, without its options.
func (d *describer) constructor(p *program) string {
	params := gotypes.Params(p.constructor)
	text, obstacle := d.try(func() string { return d.params(params) })
	if obstacle != "" && p.constructor.Signature().Variadic() {
		p.options = true
		text, obstacle = d.try(func() string { return d.params(params[:len(params)-1]) })
	}
	if obstacle != "" {
		d.refuse(p.constructor.Pos(), "New: %s. Its parameters are the install argument, so let New create such a "+
			"value itself, or take it as an option: New is called without its final ...Option", obstacle)
	}
	return text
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
	// A raft.FSM relies on indexes that only Raft keeps in order, and on its own snapshots. leaveOut refuses it.
	if returnsAny(fn) && !appliesLog(fn) {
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

// typ returns the Candid type of t.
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
	case isDefined || tagsComment(t) != "":
		return d.define(t, func(t types.Type) string { return d.compound(t) + ";" + tagsComment(t) })
	}
	return d.compound(t)
}

var notInIdentifier = regexp.MustCompile(`\W`)

// define returns the name of a Candid type for t, which may be recursive. body returns the rest of its line.
func (d *describer) define(t types.Type, body func(types.Type) string) string {
	if i := slices.IndexFunc(d.named, func(other types.Type) bool { return types.Identical(t, other) }); i >= 0 {
		return d.names[i]
	}
	name := "Unnamed" // a struct that has tags, or embeds a type with UnmarshalText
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
	examples, _ := json.Marshal(d.textExamples(t)) // strings always marshal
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
		return d.record(t, u)
	}
	if cases := d.oneofCases(t); cases != nil {
		return d.oneof(cases)
	}
	return d.unsendable(t, "")
}

func (d *describer) oneof(cases []*types.Named) string {
	var list []string
	for _, wrapper := range cases {
		f := wrapper.Underlying().(*types.Struct).Field(0)
		list = append(list, fmt.Sprintf(`"%s" : %s`, codec.SnakeCase(f.Name()), d.typ(f.Type())))
	}
	return "opt variant { " + strings.Join(list, "; ") + " }"
}

func (d *describer) record(t types.Type, s *types.Struct) string {
	var fields []string
	ids, hidden := map[uint32]string{}, false
	for i := range s.NumFields() {
		f := s.Field(i)
		_, isStruct := f.Type().Underlying().(*types.Struct)
		visible := f.Exported() || f.Embedded() && isStruct
		if hidden = hidden || !visible; !codec.Sent(visible, reflect.StructTag(s.Tag(i))) {
			continue
		}
		name := codec.SnakeCase(f.Name())
		if other, taken := ids[candid.Hash(name)]; taken {
			return d.unsendable(t, "whose fields "+other+" and "+f.Name()+" would get the same name")
		}
		ids[candid.Hash(name)] = f.Name()
		d.goNames.AddField(name, f.Name())
		fields = append(fields, fmt.Sprintf(`"%s" : %s`, name, d.typ(f.Type())))
	}

	switch {
	case gotypes.IsMessage(t) && hasOpaqueFields(s):
		return d.unsendable(t, "which was generated with protobuf's opaque API")
	case gotypes.IsMessage(t) || !hidden || len(fields) > 0:
		return "record { " + strings.Join(fields, "; ") + " }"
	case d.isEditable(s.Field(0)):
		return d.unsendable(t, "which has no exported field, and no MarshalText and UnmarshalText")
	}
	return d.unsendable(t, "")
}

// unsendable notes that no message can carry t. why, unless it is empty, is a clause about t.
func (d *describer) unsendable(t types.Type, why string) string {
	if d.obstacle == "" {
		d.obstacle = strings.TrimSuffix("a message cannot carry "+d.typeName(t)+", "+why, ", ")
	}
	return "null"
}
