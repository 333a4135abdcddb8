package jsoncall

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/lockstep-raft/lockstep/client/exactjson"
	"github.com/lockstep-raft/lockstep/internal/guest/plainjson"
)

// Codec converts the values of one program.
type Codec struct {
	// Messages is nil unless the program has protobuf messages.
	Messages Messages
	// Texts are likely to be accepted by one of the program's unmarshalers. Examples tries them.
	Texts []string

	usePlain bool
	plans    plainjson.Plans
}

// Prepare has encoding/json and exactjson analyze the types. It runs none of their methods.
func (c *Codec) Prepare(types []reflect.Type) {
	for _, t := range types {
		// The encoder of a pointer type includes that of its element, and writes nil without calling it.
		if !c.isMessage(t) {
			_, _ = exactjson.Marshal(reflect.Zero(reflect.PointerTo(t)).Interface())
		}
	}
}

// Arguments decodes a JSON array that has one value of each type.
func (c *Codec) Arguments(arg []byte, types []reflect.Type, exact bool) ([]reflect.Value, error) {
	values, err := c.arguments(arg, types, exact)
	if err != nil {
		return nil, explain(err, arg, len(types))
	}
	return values, nil
}

// explain returns the error to report for arg, whose decoding has failed with err. Invalid syntax or a wrong count
// explains more than the first value that does not fit.
func explain(err error, arg []byte, params int) error {
	var sent []json.RawMessage
	if invalid := json.Unmarshal(arg, &sent); invalid != nil {
		return fmt.Errorf("invalid JSON: %w", invalid)
	}
	if len(sent) != params {
		return fmt.Errorf("%d arguments, the method takes %d: want a JSON array of them", len(sent), params)
	}
	return err
}

func invalidArgument(i int, err error) error { return fmt.Errorf("invalid argument %d: %w", i+1, err) }

var errNoArray = errors.New("want a JSON array of the arguments")

func (c *Codec) arguments(arg []byte, types []reflect.Type, exact bool) ([]reflect.Value, error) {
	d := newDecoder(arg)
	if token, _ := d.Token(); token != json.Delim('[') {
		return nil, errNoArray
	}

	values := make([]reflect.Value, len(types))
	for i, t := range types {
		values[i] = reflect.New(t).Elem()
		if err := c.decode(d, arg, values[i], exact); err != nil {
			return nil, invalidArgument(i, err)
		}
	}

	if token, _ := d.Token(); token != json.Delim(']') {
		return nil, errNoArray
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, errNoArray
	}
	return values, nil
}

func newDecoder(text []byte) *json.Decoder {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d
}

// decode reads the next value into v, which is zero. input is all that d reads.
func (c *Codec) decode(d *json.Decoder, input []byte, v reflect.Value, exact bool) error {
	if c.isMessage(v.Type()) {
		var text json.RawMessage
		if err := d.Decode(&text); err != nil {
			return err
		}
		return c.Messages.Unmarshal(text, v)
	}

	start := d.InputOffset()
	err := d.Decode(v.Addr().Interface())
	if err == nil && exact {
		text := bytes.TrimLeft(input[start:d.InputOffset()], ", \t\r\n")
		exactjson.Restore(text, v.Addr().Interface(), json.Unmarshal)
	}
	return err
}

// Results encodes one value as itself, several as an array, and none as null.
func (c *Codec) Results(values []reflect.Value, exact bool) ([]byte, error) {
	switch len(values) {
	case 0:
		return []byte("null"), nil
	case 1:
		return c.encodeResult(values[0], exact)
	}

	texts := make([][]byte, len(values))
	for i, v := range values {
		var err error
		if texts[i], err = c.encodeResult(v, exact); err != nil {
			return nil, err
		}
	}
	return array(texts), nil
}

// encodeResult encodes a copy of v, so that no marshaler sees the variable.
func (c *Codec) encodeResult(v reflect.Value, exact bool) ([]byte, error) {
	result := v.Interface()
	if !exact || result == nil || c.isMessage(reflect.TypeOf(result)) {
		return c.encode(result)
	}

	pointer := reflect.New(reflect.TypeOf(result))
	pointer.Elem().Set(reflect.ValueOf(result))
	return exactjson.Marshal(pointer.Interface())
}

func (c *Codec) encode(v any) ([]byte, error) {
	if v != nil && c.isMessage(reflect.TypeOf(v)) {
		return c.Messages.Marshal(reflect.ValueOf(v))
	}
	return json.Marshal(v)
}

func array(texts [][]byte) []byte {
	return append(append([]byte{'['}, bytes.Join(texts, []byte{','})...), ']')
}
