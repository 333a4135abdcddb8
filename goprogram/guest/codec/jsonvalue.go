package codec

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// A value that only encoding/json can convert, such as an any, is a JSON value in a message: a record whose one field
// has its JSON as a text. Package gobuild decides which types those are, and this package follows the messages' types.
//
// Every text has a meaning, so that generators of arguments need no rules for it. The empty text is an absent field of a
// struct, and null elsewhere. A text that is not valid JSON stands for that string.

// JSONField is the name of that field.
const JSONField = "json.text"

// JSONFieldID is the hash of JSONField.
var JSONFieldID = hash(JSONField)

// JSONValues has the functions of encoding/json, which only a module with JSON values must link.
var JSONValues struct {
	Valid   func(text []byte) bool
	Marshal func(v any) ([]byte, error)
	// Unmarshal refuses unknown fields.
	Unmarshal func(text []byte, pointer any) error
}

var errNoJSONValues = errors.New("the value cannot be converted with encoding/json")

func (t wireType) isJSONValue() bool {
	return t.op == opRecord && len(t.fields) == 1 && t.fields[0] == wireField{id: JSONFieldID, ref: opText}
}

// isAbsent reports whether the next value, which has the message's type ref, is an empty JSON value.
func (r *reader) isAbsent(ref int) bool {
	return len(r.data) > 0 && r.data[0] == 0 && r.resolve(ref).isJSONValue()
}

// jsonValue reads a JSON value into v, which is zero.
func (r *reader) jsonValue(v reflect.Value) {
	text := r.take(r.count())
	switch {
	case r.err != nil:
		return
	case JSONValues.Unmarshal == nil || !v.CanInterface():
		r.fail("%v: %w", v.Type(), errNoJSONValues)
		return
	case len(text) == 0:
		text = []byte("null")
	case !JSONValues.Valid(text):
		text, _ = JSONValues.Marshal(string(text)) // a string always marshals
	}

	if err := JSONValues.Unmarshal(text, v.Addr().Interface()); err != nil {
		r.fail("%v: %w", v.Type(), err)
	}
}

// MarshalError is the error of Append for a JSON value that json.Marshal has refused.
type MarshalError struct{ error }

func (e *encoder) jsonValue(v reflect.Value) {
	if JSONValues.Marshal == nil || !v.CanInterface() {
		e.err = fmt.Errorf("%v: %w", v.Type(), errNoJSONValues)
		return
	}

	text, err := e.toJSON(v)
	if err != nil {
		e.err = MarshalError{err}
	}
	e.out = AppendText(e.out, strings.ToValidUTF8(string(text), "\uFFFD"))
}

// JSONWriter returns the text of a JSON value.
type JSONWriter func(reflect.Value) ([]byte, error)

// MarshalValue is the JSONWriter of Append.
func MarshalValue(v reflect.Value) ([]byte, error) {
	// As within json.Marshal, a method with a pointer receiver counts only for a value that has an address.
	if v.CanAddr() {
		v = v.Addr()
	}
	return JSONValues.Marshal(v.Interface())
}

// UseJSONValues makes Append write a JSON value wherever header has one. header declares the types in list or, if
// inVariant is set, a variant whose first case has them: one as itself, and several in a record.
func UseJSONValues(header string, list []*Type, inVariant bool) {
	r := reader{data: []byte(header)}
	refs := r.header()
	if inVariant {
		ok := r.resolve(refs[0]).fields[0].ref
		refs = []int{ok}
		if len(list) > 1 {
			refs = refs[:0]
			for _, f := range r.resolve(ok).fields {
				refs = append(refs, f.ref)
			}
		}
	}

	seen := map[*Type]bool{}
	for i, c := range list {
		r.useJSONValues(c, refs[i], seen)
	}
}

func (r *reader) useJSONValues(c *Type, ref int, seen map[*Type]bool) {
	if seen[c] {
		return
	}
	seen[c] = true

	switch t := r.resolve(ref); {
	case t.isJSONValue():
		c.class = asJSON
	case c.class != byKind:
	case c.key != nil:
		pair := r.resolve(t.elem).fields
		r.useJSONValues(c.key, pair[0].ref, seen)
		r.useJSONValues(c.elem, pair[1].ref, seen)
	case c.elem != nil:
		r.useJSONValues(c.elem, t.elem, seen)
	default:
		for i, f := range c.fields {
			r.useJSONValues(f.typ, t.fields[i].ref, seen)
		}
	}
}
