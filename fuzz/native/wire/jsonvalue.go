package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Some Go values, such as an any or a type with its own UnmarshalJSON, are sent as JSON text inside the Candid message
// (see codec.JSONField). This file encodes such JSON values as a module does.

// Headers are the Candid headers of a method's argument and reply, which show where the JSON values are. The header of
// a message without a JSON value is "".
type Headers struct{ Args, Results string }

// JSONHeaders has the Headers of the program's methods. A generated file fills it in, and calls LinkJSONValues.
var JSONHeaders = map[string]Headers{}

// LinkJSONValues lets package codec decode JSON values as it does in a module.
func LinkJSONValues() {
	codec.JSONValues.Valid = json.Valid
	codec.JSONValues.Marshal = json.Marshal
	codec.JSONValues.Unmarshal = unmarshal
}

// unmarshal is json.Unmarshal, except that it refuses unknown fields.
func unmarshal(text []byte, pointer any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(pointer)
}

// layout says which parts of a method's arguments or results are JSON values.
type layout struct {
	// header is a field of Headers.
	header string
	// inVariant is set if header declares a variant whose first case has the values, as for a method that returns an
	// error.
	inVariant bool
}

// typedLayout is the key of jsonCodecs. It includes the Go types, since a test may instantiate a generic state with
// other types than the program does.
type typedLayout struct {
	layout
	// params is a function type whose parameters are the types of the values. Unlike a slice, it is comparable.
	params reflect.Type
}

// jsonCodecs caches the codecs of lists that hold JSON values. It is guarded by typesMu.
var jsonCodecs = map[typedLayout][]*codec.Type{}

// codecs returns the codec of each value.
func (l layout) codecs(values []reflect.Value) (list []*codec.Type) {
	if l.header == "" {
		for _, v := range values {
			list = append(list, CodecOf(v.Type()))
		}
		return list
	}

	var params []reflect.Type
	for _, v := range values {
		params = append(params, v.Type())
	}
	key := typedLayout{l, reflect.FuncOf(params, nil, false)}

	typesMu.Lock()
	defer typesMu.Unlock()
	if jsonCodecs[key] == nil {
		// UseJSONValues modifies the codecs, so this list cannot share those of CodecOf.
		own := codec.Types{Cases: types.Cases}
		for _, t := range params {
			list = append(list, own.Of(t))
		}
		codec.UseJSONValues(l.header, list, l.inVariant)
		jsonCodecs[key] = list
	}
	return jsonCodecs[key]
}

var errIrreversible = errors.New("the value differs from the one that its JSON stands for")

// argumentText returns the text of a JSON value in an argument. It fails if the program would decode another value, as
// for most types with only an unmarshaler. An any may change as it does for a client: an int becomes a float64.
func argumentText(v reflect.Value) ([]byte, error) {
	if v.IsZero() {
		return nil, nil // absent, or null
	}

	text, err := codec.MarshalValue(v)
	if err != nil || v.Kind() == reflect.Interface {
		return unquoted(text), err
	}

	decoded := reflect.New(v.Type())
	if unmarshal(text, decoded.Interface()) != nil || !reflect.DeepEqual(decoded.Elem().Interface(), v.Interface()) {
		return nil, errIrreversible
	}
	return unquoted(text), nil
}

// resultText returns the text of a JSON value in a reply. It ignores a value that does not marshal, so that the search
// can still use the other values of the reply.
func resultText(v reflect.Value) ([]byte, error) {
	text, _ := codec.MarshalValue(v)
	return unquoted(text), nil
}

// unquoted returns a JSON string without its quotes, unless the result would be empty or valid JSON of another meaning.
// The search then sees that an ID in an any equals the same ID in a string.
func unquoted(text []byte) []byte {
	var s string
	if json.Unmarshal(text, &s) != nil || s == "" || json.Valid([]byte(s)) {
		return text
	}
	return []byte(s)
}
