package values

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/client/exactjson"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// A test converts a JSON value (see codec.JSONField) in the direction opposite to the program's. A type with a method
// for only one direction would silently lose or change its data, so it is refused. A model has the program's direction.

var rawJSONType = reflect.TypeFor[json.RawMessage]()

func (e *encoder) jsonValue(v reflect.Value) error {
	switch {
	case !v.IsValid():
		return e.text([]byte("null"), nil)
	case !v.CanInterface():
		return fmt.Errorf("the embedded %v is not exported", v.Type())
	case e.results && v.CanAddr():
		return e.text(json.Marshal(v.Addr().Interface()))
	case e.results:
		return e.text(json.Marshal(v.Interface()))
	}

	p := reflect.New(v.Type()) // a marshaler may have a pointer receiver
	p.Elem().Set(v)
	text, err := json.Marshal(p.Interface())
	if err == nil { // so the value has no cycle
		err = checkReversible(p, false)
	}
	if err != nil {
		return fmt.Errorf("%w: pass the argument as a json.RawMessage with its JSON", err)
	}
	return e.text(text, nil)
}

// literal writes a value that is given in the JSON of `cluster call`.
func (e *encoder) literal(text []byte, t *candid.Type) error {
	if !json.Valid(text) {
		return fmt.Errorf("the json.RawMessage %.40q is not valid JSON", text)
	}

	types := []*candid.Type{t}
	message, err := candidjson.Encode("["+string(text)+"]", types)
	if err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "argument 1: ")) // the caller knows its real place
	}
	e.out = append(e.out, message[len(candid.Header(types)):]...)
	return nil
}

// isOmitted reports whether field i of the struct s is sent as absent. That is the only way to give the program the
// zero value of a type with an unmarshaler.
func isOmitted(s reflect.Value, i int) bool {
	f := s.Type().Field(i)
	options := strings.Split(f.Tag.Get("json"), ",")[1:]
	hasOption := slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero")
	return s.Field(i).IsZero() && (hasOption || hasUnmarshaler(f.Type))
}

func (d decoder) jsonValue(r candid.Raw, v reflect.Value) error {
	text, ok := clientjson.TextOf(r)
	switch {
	case !ok:
		return errors.New("the message has no JSON where the interface declares it")
	case !v.CanInterface():
		return fmt.Errorf("the embedded %v is not exported", v.Type())
	}

	err := json.Unmarshal(clientjson.ValueText(text), v.Addr().Interface())
	if d.arguments {
		return err
	}
	if cause := checkReversible(v, false); cause != nil {
		err = cause
	}
	if err != nil {
		return fmt.Errorf("%w: use a json.RawMessage or an any in place of %v", err, v.Type())
	}
	return nil
}

func hasMethod(t reflect.Type, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, ok := t.MethodByName(name)
		return ok
	})
}

func hasUnmarshaler(t reflect.Type) bool {
	return hasMethod(reflect.PointerTo(t), "UnmarshalJSON", "UnmarshalJSONFrom", "UnmarshalText")
}

func hasMarshaler(receiver reflect.Type) bool {
	return hasMethod(receiver, "MarshalJSON", "MarshalJSONTo", "MarshalText", "AppendText")
}

// checkReversible returns an error if a part of v has a marshaler and no unmarshaler, or the reverse. The reverse is
// allowed if exact is set, for a result that exactjson has written: that has tested the unmarshaler.
func checkReversible(v reflect.Value, exact bool) error {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() {
		return nil
	}

	// Unlike exactjson, encoding/json calls a marshaler with a pointer receiver only for a value that has an address.
	receiver := v.Type()
	if exact || v.CanAddr() {
		receiver = reflect.PointerTo(receiver)
	}
	marshals := hasMarshaler(receiver)
	switch unmarshals := hasUnmarshaler(v.Type()); {
	case unmarshals && (marshals || exact):
		return nil
	case marshals:
		return fmt.Errorf("%v has a marshaler but no unmarshaler", v.Type())
	case unmarshals:
		return fmt.Errorf("%v has an unmarshaler but no marshaler", v.Type())
	}

	for _, part := range partsOf(v) {
		if err := checkReversible(part, exact); err != nil {
			return err
		}
	}
	return nil
}

// partsOf returns the values directly within v that encoding/json converts.
func partsOf(v reflect.Value) (parts []reflect.Value) {
	switch v.Kind() {
	case reflect.Slice, reflect.Array, reflect.Map:
		for key, elem := range v.Seq2() {
			parts = append(parts, key, elem)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); codec.Sent(f.IsExported() || f.Anonymous, f.Tag) {
				parts = append(parts, v.Field(i))
			}
		}
	}
	return parts
}

// sameReplies is Matches for results with JSON values, which the model's types may be unable to read.
func (s *Signature) sameReplies(a, b []byte) (bool, error) {
	var forms [2][]string
	for i, reply := range [][]byte{a, b} {
		raws, err := candid.Args(reply)
		if err != nil {
			return false, err
		}
		for _, r := range raws {
			forms[i] = append(forms[i], s.decoder(reply).canonical(r))
		}
	}
	return slices.Equal(forms[0], forms[1]), nil
}

// canonical returns a text that is the same for equal values of one type, whatever the order of their maps and objects.
// r is part of a valid message, so reading it by its own type cannot fail.
func (d decoder) canonical(r candid.Raw) string {
	if text, ok := clientjson.TextOf(r); ok {
		return sortedJSON(clientjson.ValueText(text))
	}

	var parts []string
	switch t, encoded := r.Encoded(); t.Kind {
	case candid.Opt:
		if inner, some, _ := r.Opt(); some {
			parts = append(parts, d.canonical(inner))
		}
	case candid.Variant:
		id, inner, _ := r.Case()
		parts = append(parts, fmt.Sprint(id), d.canonical(inner))
	case candid.Record:
		for _, f := range t.Fields {
			item, _ := r.Item(f.ID)
			parts = append(parts, d.canonical(item))
		}
	case candid.Vec:
		items, err := r.Vec(d.most)
		if err != nil { // very many empty elements
			return fmt.Sprintf("%x", encoded)
		}
		for _, item := range items {
			parts = append(parts, d.canonical(item))
		}
		if isPair(t.Elem) {
			slices.Sort(parts)
		}
	case candid.Float32, candid.Float64: // all NaNs are printed alike
		return format([]candid.Raw{r}, []*candid.Type{t})
	default:
		return fmt.Sprintf("%x.", encoded)
	}
	return "(" + strings.Join(parts, ",") + ")"
}

// sortedJSON returns valid JSON with the members of its objects sorted.
func sortedJSON(text []byte) string {
	tree := treeOf(text)
	sorted, _ := exactjson.Marshal(&tree)
	return string(sorted)
}

// treeOf decodes valid JSON. Numbers keep all their digits, and strings all their bytes.
func treeOf(text []byte) (tree any) {
	_ = exactjson.Decoder{UseNumber: true}.Unmarshal(text, &tree)
	return tree
}
