package jsoncall

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/client/exactjson"
	"github.com/lockstep-raft/lockstep/goprogram/guest/plainjson"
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

// Prepare has exactjson analyze the types. It runs none of their methods.
func (c *Codec) Prepare(types []reflect.Type) {
	exactjson.Prepare(slices.DeleteFunc(slices.Clone(types), c.isMessage))
}

// Arguments decodes a JSON array that has one value of each type.
func (c *Codec) Arguments(arg []byte, types []reflect.Type) ([]reflect.Value, error) {
	values := make([]reflect.Value, len(types))
	for i, t := range types {
		values[i] = reflect.New(t).Elem()
	}
	if err := c.readAll(arg, unplanned(values)); err != nil {
		return nil, err
	}
	return values, nil
}

// unplanned returns variables that plainjson declines.
func unplanned(values []reflect.Value) (variables []variable) {
	for _, v := range values {
		variables = append(variables, newVariable(v, new(plainjson.Plan)))
	}
	return variables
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

// decode reads text into v, which is zero.
func (c *Codec) decode(text []byte, v reflect.Value) error {
	if c.isMessage(v.Type()) {
		return c.Messages.Unmarshal(text, v)
	}
	return plainjson.Strict.Unmarshal(text, v.Addr().Interface())
}

// Results encodes one value as itself, several as an array, and none as null.
func (c *Codec) Results(values []reflect.Value) ([]byte, error) {
	return c.writeAll(nil, unplanned(values))
}

// encode encodes a copy of v, which may have no address.
func (c *Codec) encode(v reflect.Value) ([]byte, error) {
	pointer := reflect.New(v.Type())
	pointer.Elem().Set(v)
	return exactjson.Marshal(pointer.Interface())
}

func array(texts [][]byte) []byte {
	return append(append([]byte{'['}, bytes.Join(texts, []byte{','})...), ']')
}
