package jsoncall

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// Candid carries most types by their kind, without their unmarshalers. So it has values that no client in JSON can
// send, such as a number outside of an enum. A failure that needs one is only a warning.
//
// An unmarshaler has no inverse, so a refusal takes evidence: the value's own text is refused, although other values of
// its type are accepted in that form. Without evidence the value counts as valid, which errs towards a violation.

// Refusal returns an error that names a type whose unmarshaler refuses a part of the values, or nil. It skips the types
// in unmarshaled.
func (c *Codec) Refusal(values []reflect.Value, unmarshaled map[reflect.Type]bool) error {
	f := refusalFinder{exampleMaker: c.newExampleMaker(), unmarshaled: unmarshaled, seen: map[any]bool{}}
	for _, v := range values {
		f.visit(v)
	}
	if f.refused == nil {
		return nil
	}
	return fmt.Errorf("a value of %v that its unmarshaler refuses", f.refused)
}

type refusalFinder struct {
	exampleMaker
	unmarshaled map[reflect.Type]bool
	refused     reflect.Type
	// seen has the scalars that were judged. That takes far more fuel than to decode one, and long lists repeat them.
	seen map[any]bool
}

func (f *refusalFinder) visit(v reflect.Value) {
	switch t := v.Type(); {
	case f.refused != nil || f.isRepeated(v) || f.unmarshaled[t] || f.isMessage(t):
	case hasUnmarshaler(t):
		if v.CanInterface() && !isSentAsText(t) && f.refuses(v) {
			f.refused = t
		}
	case t.Kind() == reflect.Pointer && !v.IsNil():
		f.visit(v.Elem())
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		if isScalar(t.Elem()) && !hasUnmarshaler(t.Elem()) { // such as megabytes of []byte
			return
		}
		for i := range v.Len() {
			f.visit(v.Index(i))
		}
	case t.Kind() == reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			if reflect.PointerTo(t.Key()).Implements(textUnmarshaler) { // UnmarshalJSON alone has no effect on a key
				f.visit(entry.Key())
			}
			f.visit(entry.Value())
		}
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if !v.Field(i).IsZero() { // a client may omit the field
				f.visit(v.Field(i))
			}
		}
	}
}

// isRepeated records v if it is a scalar, and reports whether it was recorded before.
func (f *refusalFinder) isRepeated(v reflect.Value) bool {
	if !isScalar(v.Type()) || !v.CanInterface() {
		return false
	}
	key := v.Interface()
	if f.seen[key] {
		return true
	}
	f.seen[key] = true
	return false
}

var textUnmarshaler = reflect.TypeFor[encoding.TextUnmarshaler]()

// isSentAsText reports whether Candid's decoder has called the UnmarshalText of t. Such a value counts as valid,
// which errs towards a violation if t also has a stricter UnmarshalJSON.
func isSentAsText(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return !isScalar(t) && p.Implements(textUnmarshaler) && p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

func isScalar(t reflect.Type) bool { return t.Kind() <= reflect.Float64 || t.Kind() == reflect.String }

// refuses reports whether the unmarshaler of v's type refuses v. It can try only some texts, so it errs towards a
// warning if the unmarshaler makes v only of a text that is neither v's own nor among the guesses.
func (f *refusalFinder) refuses(v reflect.Value) bool {
	t := v.Type()
	own, hasText := f.marshal(v)
	isInteger := v.CanInt() || v.CanUint()
	if !hasText && !isInteger && t.Kind() != reflect.String { // such as for NaN, which is not the unmarshaler's concern
		return false
	}
	if _, accepted := f.try(own, t); hasText && accepted {
		return false
	}

	// A marshaler may mask the value or lack a case. The unmarshaler may still yield it.
	var witnesses []reflect.Value
	var acceptedTexts [][]byte
	for _, text := range slices.Concat(f.guesses, plainTexts(v), [][]byte{[]byte("null")}) {
		decoded, accepted := f.try(text, t)
		if accepted && reflect.DeepEqual(decoded.Interface(), v.Interface()) {
			return false
		}
		if accepted && string(text) != "null" {
			witnesses = append(witnesses, decoded)
			acceptedTexts = append(acceptedTexts, text)
		}
	}

	// An integer that is read only from names is an enum, even without a marshaler. The guesses have its names.
	if isInteger && f.areAllNames(acceptedTexts, t) {
		return true
	}
	return slices.ContainsFunc(append(witnesses, reflect.Zero(t), f.filled(t)), f.survives)
}

// maxNames is half of the guesses that a build takes from one unmarshaler. A longer list of names may have been cut.
const maxNames = 32

// areAllNames reports whether the unmarshaler of t seems to read nothing but the given texts, which it accepts. A doubt
// errs towards a violation.
func (f *refusalFinder) areAllNames(texts [][]byte, t reflect.Type) bool {
	isOther := func(text []byte) bool { return text[0] != '"' || bytes.ContainsAny(text, "0123456789") }
	if len(texts) == 0 || len(texts) > maxNames || slices.ContainsFunc(texts, isOther) {
		return false
	}

	// A set of flags has a value for each combination of its names.
	first, last := texts[0], texts[len(texts)-1]
	return !slices.ContainsFunc([]string{",", "|", "+", ";", " ", ""}, func(separator string) bool {
		_, accepted := f.try(slices.Concat(first[:len(first)-1], []byte(separator), last[1:]), t)
		return accepted
	})
}

// plainTexts returns the JSON that a string or an integer would have without its methods.
func plainTexts(v reflect.Value) [][]byte {
	switch {
	case v.Kind() == reflect.String:
		text, _ := json.Marshal(v.String()) // a string always marshals
		return [][]byte{text}
	case v.CanInt():
		return [][]byte{fmt.Appendf(nil, "%d", v.Int()), fmt.Appendf(nil, `"%d"`, v.Int())}
	case v.CanUint():
		return [][]byte{fmt.Appendf(nil, "%d", v.Uint()), fmt.Appendf(nil, `"%d"`, v.Uint())}
	}
	return nil
}

// filled returns a value of t that may be valid if the zero value is not: the fields of a struct are not empty.
func (f *refusalFinder) filled(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if field := v.Field(i); field.CanSet() && field.CanInt() {
			field.SetInt(1)
		} else if field.CanSet() && field.CanUint() {
			field.SetUint(1)
		}
		f.fill(v.Field(i), t.Field(i).Name)
	}
	return v
}

// survives reports whether the unmarshaler makes v again of v's own text.
func (f *refusalFinder) survives(v reflect.Value) bool {
	text, hasText := f.marshal(v)
	decoded, accepted := f.try(text, v.Type())
	return hasText && accepted && string(text) != "null" && reflect.DeepEqual(decoded.Interface(), v.Interface())
}

// marshal returns the JSON of v. ok is false if its marshaler fails or panics.
func (f *refusalFinder) marshal(v reflect.Value) (text []byte, ok bool) {
	defer func() { _ = recover() }()
	pointer := reflect.New(v.Type())
	pointer.Elem().Set(v)
	text, err := json.Marshal(pointer.Interface())
	return text, err == nil
}
