package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Headers are the Candid headers of a method's messages. Each is "" unless it has a JSON value (see codec.JSONField).
type Headers struct{ Args, Results string }

// JSONHeaders has the Headers of the program's methods. A generated file fills it in, and calls LinkJSONValues.
var JSONHeaders = map[string]Headers{}

// LinkJSONValues lets package codec decode JSON values as it does in a module.
func LinkJSONValues() {
	codec.JSONValues.Valid = json.Valid
	codec.JSONValues.Marshal = json.Marshal
	codec.JSONValues.Unmarshal = unmarshal
}

func unmarshal(text []byte, pointer any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(pointer)
}

// layout says which parts of a list of values are JSON values, as codec.UseJSONValues takes it.
type layout struct {
	header    string
	inVariant bool
}

// typedLayout has the types of the values too, as the parameters of a function. A test may instantiate a generic state
// with other types than the program does, so such lists share no codecs.
type typedLayout struct {
	layout
	params reflect.Type
}

// jsonCodecs is guarded by typesMu.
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

// resultText returns the text of a JSON value in a reply. If there is none, the rest of the reply still offers values.
func resultText(v reflect.Value) ([]byte, error) {
	text, _ := codec.MarshalValue(v)
	return unquoted(text), nil
}

// unquoted returns a JSON string without its quotes, if that text means the same. The search then sees that an ID in
// an any equals one in a string.
func unquoted(text []byte) []byte {
	var s string
	if json.Unmarshal(text, &s) != nil || s == "" || json.Valid([]byte(s)) {
		return text
	}
	return []byte(s)
}
