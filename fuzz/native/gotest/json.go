package gotest

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"go/types"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/client/exactjson"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// This file writes the arguments of a call that the failure has sent in JSON. The generated test decodes such an
// argument as the module does, since only the program's types know its meaning. Plain scalars become literals.

// jsonArguments is like arguments, for a message that is a JSON array.
func (l *literals) jsonArguments(fn *types.Func, message []byte, withoutOptions bool) string {
	params := gotypes.Params(fn)
	hasContext := len(params) < fn.Signature().Params().Len()
	if withoutOptions {
		params = params[:len(params)-1]
	}

	var sent []json.RawMessage
	if err := json.Unmarshal(message, &sent); err != nil || len(sent) != len(params) {
		l.noteError(fmt.Errorf("the arguments of %s are invalid", fn.Name()))
		return ""
	}

	var list []string
	if hasContext {
		list = append(list, l.std("context", "Background()"))
	}
	for i, p := range params {
		expr := cmp.Or(l.binaryString(p.Type(), sent[i]), l.jsonScalar(p.Type(), sent[i]))
		if expr == "" {
			expr = l.jsonDecoded(p.Type(), string(sent[i]))
		}
		list = append(list, expr)
	}

	if fn.Signature().Variadic() && !withoutOptions {
		list[len(list)-1] += "..."
	}
	return strings.Join(list, ", ")
}

// jsonScalar returns a literal for text if t is a string, integer or bool type without an unmarshaler, and otherwise
// "". If the value came from an earlier reply, it returns the variable that holds the value.
func (l *literals) jsonScalar(t types.Type, text []byte) string {
	isPlain := gotypes.IsBasicWith(t, types.IsString|types.IsInteger|types.IsBoolean) && !hasUnmarshaler(t)
	if !isPlain || string(text) == "null" || gotypes.IsNamed(t, "encoding/json", "Number") {
		return ""
	}

	value, literal := string(text), string(text)
	if json.Unmarshal(text, &value) == nil {
		literal = strconv.Quote(value)
	}
	for _, k := range l.referredVariables() {
		if k.Value == value && k.IsInteger == gotypes.IsBasicWith(t, types.IsInteger) {
			return l.converted(k, t)
		}
	}
	return literal
}

// binaryString returns a Go literal if text is a JSON string that is not valid UTF-8, and "" if text is valid JSON.
// Such a string within a larger value is an error: the test could decode that value only with encoding/json, which
// would change the string.
func (l *literals) binaryString(t types.Type, text []byte) string {
	if jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)) {
		return ""
	}

	var sent any
	_ = exactjson.Unmarshal(text, &sent) // without a string, the check below fails
	s, isString := sent.(string)
	if !isString || !gotypes.IsBasicWith(t, types.IsString) || hasUnmarshaler(t) {
		l.noteError(fmt.Errorf("a call in JSON has a %s with a string that is not UTF-8", l.typeText(t)))
	}
	return strconv.Quote(s)
}

func hasUnmarshaler(t types.Type) bool {
	return gotypes.Hook(t, "UnmarshalJSON") != nil || gotypes.Hook(t, "UnmarshalText") != nil
}

// referredVariables returns the variables whose values the current call takes from earlier replies.
func (l *literals) referredVariables() (list []*replyVariable) {
	for _, k := range l.variables {
		same := func(r ScenarioReference) bool { return r.Value == k.Value && r.Step == k.Step }
		if slices.ContainsFunc(l.references, same) {
			list = append(list, k)
		}
	}
	return list
}

// jsonDecoded returns an expression that decodes text as the type t.
func (l *literals) jsonDecoded(t types.Type, text string) string {
	// Module and test must agree on the package that decodes.
	switch pointer, _ := t.Underlying().(*types.Pointer); {
	case text == "null" && gotypes.HoldsMessage(t):
		return "nil"
	case pointer != nil && gotypes.IsMessage(pointer.Elem()):
		protojson := l.importPackage("google.golang.org/protobuf/encoding/protojson", "protojson")
		return l.decodedBy(t, fmt.Sprintf("v = new(%s)\nif err := %s.Unmarshal([]byte(%s), v)",
			l.typeText(pointer.Elem()), protojson, l.jsonSource(text)))
	case gotypes.HoldsMessage(t):
		l.noteError(fmt.Errorf("a call in JSON has a %s", l.typeText(t)))
	}
	return l.jsonUnmarshaled(t, text)
}

// jsonUnmarshaled is like jsonDecoded, but always uses encoding/json.
func (l *literals) jsonUnmarshaled(t types.Type, text string) string {
	unmarshal := l.std("encoding/json", "Unmarshal")
	return l.decodedBy(t, fmt.Sprintf("if err := %s([]byte(%s), &v)", unmarshal, l.jsonSource(text)))
}

// decodedBy returns an expression of type t: a call of a function literal that runs decode, and fails the test on an
// error. decode must set v, and end in the header of an if statement, as in "if err := json.Unmarshal(data, &v)".
func (l *literals) decodedBy(t types.Type, decode string) string {
	return fmt.Sprintf("func() (v %s) {\n%s; err != nil {\n%s.Fatal(err)\n}\nreturn v\n}()", l.typeText(t), decode,
		l.testName)
}

// jsonSource returns a string expression for text, in which the values from earlier replies are replaced by their
// variables.
func (l *literals) jsonSource(text string) string {
	source := strconv.Quote(text)
	if strconv.CanBackquote(text) {
		source = "`" + text + "`"
	}

	var pairs []string
	for _, k := range l.referredVariables() {
		if strings.Contains(text, k.Value) {
			pairs = append(pairs, strconv.Quote(k.Value), l.textOf(k))
		}
	}
	if pairs != nil {
		source = fmt.Sprintf("%s(%s).Replace(%s)", l.std("strings", "NewReplacer"), strings.Join(pairs, ", "), source)
	}
	return source
}

// maxSelectionDepth limits the nested structs that selectInJSON enters, since a type may contain itself.
const maxSelectionDepth = 8

// selectInJSON is like selectResult, for a call whose reply was JSON. The path of r then ends in the hash of the
// value's JSON key. selectInJSON looks for a result or field that has this key and is an integer or a string like the
// value. It fails unless there is exactly one.
func selectInJSON(results []types.Type, names []string, r ScenarioReference) (_ selection, ok bool) {
	var found []selection
	var visit func(s selection, key string, depth int)
	visit = func(s selection, key string, depth int) {
		s.guards = slices.Clip(s.guards) // siblings append to them
		t := gotypes.WithoutPointer(s.typ)
		if fields, isStruct := t.Underlying().(*types.Struct); isStruct && !isSentAsText(t) {
			for i := 0; i < fields.NumFields() && depth < maxSelectionDepth; i++ {
				f, inner := fields.Field(i), s
				name, _, _ := strings.Cut(reflect.StructTag(fields.Tag(i)).Get("json"), ",")
				if (f.Exported() || f.Embedded()) && inner.enter(candid.Hash(codec.SnakeCase(f.Name()))) {
					visit(inner, cmp.Or(name, f.Name()), depth+1)
				}
			}
			return
		}

		s.dereference(false)
		hasKey := candid.Hash(codec.SnakeCase(key)) == r.Path[len(r.Path)-1]
		isTextOrInteger := isScalar(s.typ) && !gotypes.IsBytes(s.typ)
		if hasKey && isTextOrInteger && gotypes.IsBasicWith(s.typ, types.IsInteger) == r.IsInteger {
			found = append(found, s)
		}
	}

	for i, t := range results {
		visit(selection{expr: names[i], typ: t}, "", 0)
	}
	if len(found) != 1 {
		return selection{}, false
	}
	return found[0], true
}
