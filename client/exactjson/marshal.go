package exactjson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Marshal is json.Marshal, except that it calls every marshaler, and keeps the bytes of strings and the instants of
// times. Where it cannot, it returns an error.
func Marshal(pointer any) ([]byte, error) {
	text, err := json.Marshal(pointer)
	if err != nil {
		return nil, err
	}

	// The walk costs as much as the text, so it needs a reason.
	c := corrector{mayHaveLostBytes: hasReplacement(text)}
	if !c.mayHaveLostBytes && !hasZoneOffset(text) && !maySkipMarshaler(reflect.TypeOf(pointer)) {
		return text, nil
	}
	if correct, err := c.value(reflect.ValueOf(pointer)); correct != nil || err != nil {
		return correct, err
	}
	return text, nil
}

// corrector walks the parts of a value that encoding/json has written. Its methods return the right JSON of a part, or
// nil if that of encoding/json is right.
type corrector struct {
	mayHaveLostBytes bool
	// parser is the enclosing type whose unmarshaler will read this part, or nil. Bytes cannot be restored below it.
	parser reflect.Type
	depth  int // of the enclosing arrays and objects
}

// maxCorrectionDepth bounds the time of Marshal and Restore, which go over a corrected part once for each level above it.
const maxCorrectionDepth = 100

func (c corrector) value(v reflect.Value) (text json.RawMessage, err error) {
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		if v.IsNil() {
			return nil, nil
		}
		return c.value(v.Elem())
	}

	shape := shapeOf(v.Type())
	if shape.unmarshals {
		c.parser = v.Type()
	}
	isTooDeep := c.depth > maxCorrectionDepth
	c.depth++

	switch kind := v.Kind(); {
	case shape.marshals:
		text, err = c.marshaler(v, shape.needsAddress && !v.CanAddr())
	case kind == reflect.String && !utf8.ValidString(v.String()):
		text, err = c.quote(v.String())
	case kind == reflect.Slice || kind == reflect.Array:
		text, err = c.list(v)
	case kind == reflect.Map:
		text, err = c.entries(v)
	case kind == reflect.Struct:
		text, err = c.fields(v, shape.fields)
	}
	if text != nil && isTooDeep {
		return nil, fmt.Errorf("encoding/json would change a %v, which is nested more than %d levels deep", v.Type(),
			maxCorrectionDepth)
	}
	return text, err
}

func (c corrector) marshaler(v reflect.Value, wasSkipped bool) (json.RawMessage, error) {
	moved := movedTimes(v)
	mayHaveLostBytes := c.mayHaveLostBytes && v.Type() != timeType // a time's text is ASCII
	if !wasSkipped && moved == nil && !mayHaveLostBytes {
		return nil, nil
	}
	text, err := marshalByPointer(v)
	if err != nil {
		return nil, err
	}
	if hasReplacement(text) && losesBytes(v, text) {
		return nil, notUTF8(v.Type())
	}

	if !wasSkipped && moved == nil { // inUTC would only copy the text
		return nil, nil
	}
	correct, err := inUTC(text, moved)
	if !wasSkipped && bytes.Equal(correct, text) {
		return nil, nil
	}
	return correct, err
}

// isAlwaysRight reports whether t is a boolean, number or string type whose values need no correction in this walk.
func (c corrector) isAlwaysRight(t reflect.Type) bool {
	isIntactString := t.Kind() == reflect.String && !c.mayHaveLostBytes
	return (t.Kind() <= reflect.Float64 || isIntactString) && !shapeOf(t).marshals
}

func (c corrector) list(v reflect.Value) (json.RawMessage, error) {
	if c.isAlwaysRight(v.Type().Elem()) { // such as megabytes of []byte
		return nil, nil
	}

	var items []json.RawMessage
	for i := 0; i < v.Len(); i++ {
		text, err := c.value(v.Index(i))
		if err == nil && text != nil && items == nil {
			err = splitJSON(v, &items)
		}
		if err != nil {
			return nil, err
		}
		if text != nil {
			items[i] = text
		}
	}
	if items == nil {
		return nil, nil
	}
	return json.Marshal(items)
}

func (c corrector) fields(v reflect.Value, fields []jsonField) (json.RawMessage, error) {
	var members map[string]json.RawMessage
	for _, f := range fields {
		field, err := v.FieldByIndexErr(f.index)
		isBelowNilPointer := err != nil
		if isBelowNilPointer || f.isOmitted(field) {
			continue
		}
		inner := c
		if f.isQuoted {
			inner.parser = v.Type()
		}

		text, err := inner.value(field)
		if err == nil && text != nil && members == nil {
			err = splitJSON(v, &members)
		}
		switch {
		case err != nil:
			return nil, err
		case text == nil:
		case members[f.name] != nil:
			members[f.name] = text
		case inner.lacksOnlyAddress(field):
			// encoding/json has written the field under another name, so its member cannot be replaced. The member is
			// already correct, since splitJSON has given the field an address.
		default:
			return nil, fmt.Errorf("encoding/json does not accept the name %q in %v: change its tag", f.name, v.Type())
		}
	}
	if members == nil {
		return nil, nil
	}
	return json.Marshal(members)
}

// lacksOnlyAddress reports whether encoding/json writes v correctly once v has an address.
func (c corrector) lacksOnlyAddress(v reflect.Value) bool {
	text, err := c.value(addressable(v))
	return text == nil && err == nil
}

func (c corrector) entries(v reflect.Value) (json.RawMessage, error) {
	if c.isAlwaysRight(v.Type().Key()) && c.isAlwaysRight(v.Type().Elem()) {
		return nil, nil
	}

	type entry struct {
		name  string
		value reflect.Value
		text  []byte
	}
	all, isRight := make([]entry, 0, v.Len()), true
	for i := v.MapRange(); i.Next(); {
		e := entry{value: i.Value()}
		name, isNameRight, err := keyName(i.Key())
		if err == nil {
			e.text, err = c.value(e.value)
		}
		if err != nil {
			return nil, err
		}
		e.name = name
		all = append(all, e)
		isRight = isRight && isNameRight && e.text == nil
	}
	if isRight && !shapeOf(v.Type().Key()).marshals {
		return nil, nil
	}

	slices.SortFunc(all, func(a, b entry) int { return strings.Compare(a.name, b.name) })
	for i := 1; i < len(all); i++ {
		if all[i].name == all[i-1].name {
			return nil, fmt.Errorf("two keys of a %v are both written as %.100q", v.Type(), all[i].name)
		}
	}
	if isRight {
		return nil, nil
	}

	members := make([][]byte, len(all))
	for i, e := range all {
		name, err := c.quote(e.name)
		if err == nil && e.text == nil {
			e.text, err = marshalByPointer(e.value)
		}
		if err != nil {
			return nil, err
		}
		members[i] = append(append(name, ':'), e.text...)
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), nil
}

// keyName returns the name of a map's key in JSON, and reports whether encoding/json has written that name.
func keyName(key reflect.Value) (name string, isRight bool, err error) {
	t := key.Type()
	var marshaler encoding.TextMarshaler
	if shape := shapeOf(t); shape.isTextKey || (shape.marshals && t.Kind() != reflect.String) {
		marshaler, _ = pointerTo(key).(encoding.TextMarshaler)
	}

	switch {
	case marshaler != nil:
	case t.Kind() == reflect.String && shapeOf(t).isTextKey && !utf8.ValidString(key.String()):
		return "", false, notUTF8(t)
	case t.Kind() == reflect.String:
		return key.String(), utf8.ValidString(key.String()), nil
	case key.CanInt():
		return strconv.FormatInt(key.Int(), 10), true, nil
	case key.CanUint():
		return strconv.FormatUint(key.Uint(), 10), true, nil
	default:
		return fmt.Sprint(key), true, nil
	}

	text, err := marshaler.MarshalText()
	if err == nil {
		err = checkKeyText(t, text)
	}
	if moved := movedTimes(key); len(moved) == 1 && string(text) == moved[0].Format(time.RFC3339Nano) {
		return moved[0].UTC().Format(time.RFC3339Nano), false, err
	}
	if t.Kind() == reflect.String { // encoding/json writes the string itself, without calling MarshalText
		return string(text), string(text) == key.String(), err
	}
	_, wasCalled := key.Interface().(encoding.TextMarshaler)
	return string(text), wasCalled, err
}

// checkKeyText returns an error if the receiver would read another key of type t from text. Before Go 1.27,
// encoding/json writes a key with MarshalText, but prefers to read it with UnmarshalJSON.
func checkKeyText(t reflect.Type, text []byte) error {
	if !utf8.Valid(text) {
		return notUTF8(t)
	}
	key := reflect.New(t).Interface()
	if reader, ok := key.(json.Unmarshaler); ok {
		quoted, _ := json.Marshal(string(text))
		if reader.UnmarshalJSON(quoted) != nil { // then the receiver fails too, or calls UnmarshalText
			return nil
		}
		if again, _ := key.(encoding.TextMarshaler).MarshalText(); !bytes.Equal(again, text) {
			return fmt.Errorf("UnmarshalJSON of %v misreads the map key %.100q: use keys of another type", t, text)
		}
	}
	return nil
}

// splitJSON stores the parts of the JSON of v in the slice or map that parts points to.
func splitJSON(v reflect.Value, parts any) error {
	text, err := marshalByPointer(v)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, parts)
}

func marshalByPointer(v reflect.Value) ([]byte, error) {
	if !v.CanInterface() {
		return nil, fmt.Errorf("%v is embedded under a name, and is not exported: export it", v.Type())
	}
	return json.Marshal(pointerTo(v))
}

func pointerTo(v reflect.Value) any { return addressable(v).Addr().Interface() }

// addressable returns v, or a copy that has an address.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	variable := reflect.New(v.Type()).Elem()
	variable.Set(v)
	return variable
}
