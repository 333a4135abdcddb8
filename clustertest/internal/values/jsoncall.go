package values

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/jsoncall"
	"github.com/lockstep-raft/lockstep/goprogram/guest/protocall"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// A call in JSON (see codec.IsJSON) is converted by the module's own code, but with the test's types. Where those may
// give the JSON another meaning than the program's, the conversion fails.

var jsonCodec = jsoncall.Codec{Messages: protocall.Messages{}}

// AcceptJSON makes s recognize the calls in JSON of a Go package. It must precede any other use of s.
func (s *Signature) AcceptJSON(types func() *GoTypes) { s.goTypes = types }

// IsJSON reports whether arg is that of a call in JSON.
func (s *Signature) IsJSON(arg []byte) bool { return s.takesJSON() && codec.IsJSON(arg) }

func (s *Signature) takesJSON() bool { return s.method != nil && s.goTypes != nil }

// JSONReply parses the reply to a call in JSON. ok is false for any other reply.
func (s *Signature) JSONReply(reply []byte) (r codec.JSONReply, ok bool) {
	r, ok = codec.ParseJSONReply(reply)
	return r, ok && s.takesJSON()
}

func unsound(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("in JSON, %w: use the program's own types", err)
}

// checkTypes returns an error if the values of list cannot stand for the program's in JSON.
func (s *Signature) checkTypes(list []reflect.Value, types []*candid.Type) (lookalike bool, err error) {
	e := encoder{names: s.names, whole: true, results: true, anyBytes: true, check: &typeCheck{GoTypes: s.goTypes()}}
	for i := 0; err == nil && i < len(list); i++ {
		err = e.value(list[i], types[i])
	}
	return e.check.lookalike, err
}

// EncodeJSON returns the JSON array of a call's arguments, as a generated client writes it.
func (s *Signature) EncodeJSON(args []any) ([]byte, error) {
	if len(args) != len(s.method.Args) {
		return nil, fmt.Errorf("%d arguments, the program takes %d", len(args), len(s.method.Args))
	}

	texts := make([][]byte, len(args))
	for i, arg := range args {
		var err error
		if texts[i], err = s.jsonArgument(arg, s.method.Args[i].Resolved()); err != nil {
			return nil, fmt.Errorf("argument %d: %w", i+1, err)
		}
	}
	return slices.Concat([]byte("["), bytes.Join(texts, []byte(",")), []byte("]")), nil
}

// HasProgramTypes reports whether the arguments are known to have the JSON of the program's own types.
func (s *Signature) HasProgramTypes(args []any) bool {
	list := make([]reflect.Value, len(args))
	for i, arg := range args {
		list[i] = reflect.ValueOf(arg)
	}
	lookalike, err := s.checkTypes(list, s.method.Args)
	return !lookalike && err == nil
}

// jsonArgument returns the JSON of an argument of the type t. It refuses one that would silently arrive changed.
func (s *Signature) jsonArgument(arg any, t *candid.Type) ([]byte, error) {
	if arg == nil {
		return []byte("null"), nil
	}
	if part := s.confusedPart(reflect.TypeOf(arg), t, map[[2]any]bool{}); part != nil {
		return nil, fmt.Errorf("%v is not the program's type, and has another meaning in JSON", part)
	}

	text, err := jsonCodec.Results([]reflect.Value{reflect.ValueOf(arg)})
	if err != nil {
		return nil, fmt.Errorf("%w; a json.RawMessage is sent as it is", err)
	}
	return text, nil
}

// confusedPart returns a part of the test's type that is a string where t has bytes, or the reverse. Bytes are a string in
// base64, so the program would read other data without an error. It returns nil if there is no such part.
func (s *Signature) confusedPart(own reflect.Type, t *candid.Type, seen map[[2]any]bool) reflect.Type {
	t = t.Resolved()
	if seen[[2]any{own, t}] || clientjson.IsValue(t) || hasMarshaler(reflect.PointerTo(own)) {
		return nil
	}
	seen[[2]any{own, t}] = true

	takesBytes := clientjson.IsBlob(t) && !s.goTypes().mayMarshal(s.goTypes().hints.Of(t).Type)
	switch kind := own.Kind(); {
	case kind == reflect.Pointer:
		return s.confusedPart(own.Elem(), t, seen)
	case t.Kind == candid.Opt:
		return s.confusedPart(own, t.Elem, seen)
	case kind == reflect.String && takesBytes:
		return own
	case kind == reflect.Slice && own.Elem().Kind() == reflect.Uint8:
		mayBeOwnType := own.Name() != "" && clientjson.IsBlob(t)
		if !takesBytes && !mayBeOwnType {
			return own
		}
	case kind == reflect.Map && t.Kind == candid.Vec && isPair(t.Elem.Resolved()):
		return s.confusedPart(own.Elem(), t.Elem.Resolved().Fields[1].Type, seen)
	case (kind == reflect.Slice || kind == reflect.Array) && t.Kind == candid.Vec:
		return s.confusedPart(own.Elem(), t.Elem, seen)
	case kind == reflect.Struct && t.Kind == candid.Record:
		indexes, _ := pairFields(own, t) // the program refuses fields that it lacks
		for i, index := range indexes {
			if index < 0 {
				continue
			}
			if part := s.confusedPart(own.Field(index).Type, t.Fields[i].Type, seen); part != nil {
				return part
			}
		}
	}
	return nil
}

// readJSON returns the values in a JSON array, with the types of the values in like.
func (s *Signature) readJSON(array []byte, like []reflect.Value) ([]reflect.Value, error) {
	types := make([]reflect.Type, len(like))
	for i, v := range like {
		if v.Kind() == reflect.Interface && !v.IsNil() {
			v = v.Elem()
		}
		types[i] = v.Type()
	}
	return jsonCodec.Arguments(array, types)
}

// readResults is readJSON for the text of a reply.
func (s *Signature) readResults(text []byte, like []reflect.Value) (list []reflect.Value, err error) {
	if len(like) == 1 {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	if len(like) > 0 {
		list, err = s.readJSON(text, like)
	}
	if cause := errors.Unwrap(err); cause != nil { // err speaks of an argument
		err = cause
	}
	return list, err
}

func (s *Signature) decodeJSONArgs(arg []byte, dst []reflect.Value) error {
	list, err := s.readJSON(arg, dst)
	if err != nil {
		return unsound(err)
	}
	for i, v := range list {
		dst[i].Set(v)
	}
	_, err = s.checkTypes(list, s.method.Args)
	return unsound(err)
}

func (s *Signature) decodeJSONResults(text []byte, dst []reflect.Value, types []*candid.Type) error {
	list, err := s.readResults(text, dst)
	for i := 0; err == nil && i < len(list); i++ {
		err = checkReversible(list[i], true)
	}
	if err != nil {
		return unsound(err)
	}

	for i, v := range list {
		t := types[i].Resolved()
		if t.Kind == candid.Opt && v.Kind() != reflect.Pointer && string(text) != "null" && len(list) == 1 {
			t = t.Elem
		}

		// A json.RawMessage and an any hold every result.
		dst[i].Set(v)
		if v.Type() == rawJSONType || v.Kind() == reflect.Interface || s.mayReturnAny() {
			continue
		}
		if _, err := s.checkTypes(list[i:i+1], []*candid.Type{t}); err != nil {
			return unsound(err)
		}
	}
	return nil
}

// mayReturnAny reports whether the method's result may have the type any. The interface has a text with its JSON then,
// and does not tell it from a string.
func (s *Signature) mayReturnAny() bool {
	return s.ok != nil && s.ok.Type.Resolved().Kind == candid.Text
}

// matchesJSON is Matches for the text of a reply in JSON.
func (s *Signature) matchesJSON(text []byte, results []reflect.Value) (bool, error) {
	types, _, err := s.resultTypes(len(results))
	if err != nil {
		return false, err
	}
	want, err := jsonCodec.Results(results)
	if err != nil {
		return false, err
	}
	if sortedJSON(text) == sortedJSON(want) {
		return true, nil
	}

	lookalike, err := s.checkTypes(results, types)
	if err != nil {
		return false, unsound(err)
	}

	if s.mayReturnAny() && results[0].Type() == reflect.TypeFor[string]() && !lookalike {
		same := results[0].String() == string(text)
		if !bytes.HasPrefix(text, []byte(`"`)) {
			return same, nil
		}
		if same {
			return false, errors.New("in JSON, the reply is right for a result of type any, and wrong for a string")
		}
	}

	// The program's own types give equal values the same outline. They need not be able to read their JSON.
	similar := reflect.DeepEqual(outline(text), outline(want))
	if !similar && !lookalike {
		return false, nil
	}

	same, err := s.sameValues(text, want, results)
	if !similar && same {
		err = errors.New("they are equal values that are written differently")
	}
	if err != nil {
		return false, fmt.Errorf("the reply is %.200s, and the model's %.200s: %w", text, want, unsound(err))
	}
	return same, nil
}

// sameValues reads the texts of two replies into the types of like, and compares the values as Matches does. Both have
// then lost the same in a marshaler.
func (s *Signature) sameValues(text, want []byte, like []reflect.Value) (bool, error) {
	got, err := s.readResults(text, like)
	if err != nil {
		return false, err
	}
	expected, err := s.readResults(want, like)
	if err != nil {
		return false, err
	}

	// A JSON value counts in every detail, which reading may have lost.
	if again, _ := jsonCodec.Results(got); s.returnsJSON && sortedJSON(again) != sortedJSON(text) {
		return false, errors.New("the model's types change the reply")
	}
	encoded, err := s.encodeTyped(got, !s.returnsJSON)
	if err != nil {
		return false, err
	}
	if !s.returnsJSON { // a reply in Candid cannot have strings that are not UTF-8
		other, err := s.encodeTyped(expected, true)
		return bytes.Equal(encoded, other), err
	}
	return s.Matches(s.EncodeReply(got), expected)
}

// outline returns valid JSON without the differences that equal Go values can have: the case of names, time zones, and
// whether a zero or empty value is written. Values with the same outline may still differ.
func outline(text []byte) any { return outlineOf(treeOf(text)) }

func outlineOf(tree any) any {
	var parts []any
	switch v := tree.(type) {
	case map[string]any:
		byLowerCase := func(a, b string) int {
			return strings.Compare(strings.ToLower(a)+"\x00"+a, strings.ToLower(b)+"\x00"+b)
		}
		for _, name := range slices.SortedFunc(maps.Keys(v), byLowerCase) {
			if member := outlineOf(v[name]); member != nil {
				parts = append(parts, strings.ToLower(name), member)
			}
		}
	case []any:
		for _, item := range v {
			parts = append(parts, outlineOf(item))
		}
	default:
		if at, err := time.Parse(time.RFC3339, fmt.Sprint(v)); err == nil {
			tree = at.UTC()
		}
		if !slices.Contains([]any{nil, false, "", json.Number("0"), time.Time{}}, tree) {
			return tree
		}
	}

	// An array of zeros is omitted under omitzero.
	if !slices.ContainsFunc(parts, func(part any) bool { return part != nil }) {
		return nil
	}
	return parts
}

// formatJSON returns the n values in the text of a reply, with commas between them.
func formatJSON(text []byte, n int) string {
	var list []json.RawMessage
	switch {
	case n == 0:
		return ""
	case n == 1 || json.Unmarshal(text, &list) != nil:
		return string(text)
	}
	return joinJSON(list)
}

func joinJSON(list []json.RawMessage) string {
	var b bytes.Buffer
	for i, value := range list {
		if i > 0 {
			b.WriteString(", ")
		}
		_ = json.Compact(&b, value) // it was just parsed
	}
	return b.String()
}

// FormatJSONResults is FormatResults for a call in JSON.
func (s *Signature) FormatJSONResults(results []reflect.Value) string {
	text, err := jsonCodec.Results(results)
	if err != nil {
		return "(" + err.Error() + ")"
	}
	return formatJSON(text, len(results))
}
