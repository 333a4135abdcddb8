package jsoncall

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/guest/plainjson"
)

// variable is a parameter or result that all calls of a method reuse.
type variable struct {
	value reflect.Value
	plan  *plainjson.Plan
	read  func(text []byte) (rest []byte, ok bool)
}

func newVariable(v reflect.Value, plan *plainjson.Plan) variable {
	return variable{value: v, plan: plan, read: plan.Reader(v)}
}

// plan prepares plainjson for the addressable values. Unlike Prepare, it draws no random numbers.
func (c *Codec) plan(values []reflect.Value) (variables []variable) {
	for _, v := range values {
		plan := new(plainjson.Plan)
		if c.usePlain && !c.isMessage(v.Type()) {
			plan = c.plans.Of(v.Type())
		}
		variables = append(variables, newVariable(v, plan))
	}
	return variables
}

// UsePlain lets later readers and writers try plainjson first. That is tested only with the supported versions of Go.
func (c *Codec) UsePlain() { c.usePlain = true }

// Reader returns a function that is like Arguments, but sets params. They must be addressable, and zero before each
// call. The values do not alias arg.
func (c *Codec) Reader(params []reflect.Value) func(arg []byte) error {
	variables := c.plan(params)
	return func(arg []byte) error { return c.readAll(arg, variables) }
}

func (c *Codec) readAll(arg []byte, params []variable) error {
	text, ok := cutDelimiter(arg, '[')
	for i, p := range params {
		if i > 0 {
			text, ok = cutDelimiter(text, ',')
		}
		if !ok {
			return explain(errNoArray, arg, len(params))
		}

		var err error
		text, err = c.read(text, p)
		if err == nil {
			continue
		}

		// Reading the valid values again costs fuel, of which a large argument has little left.
		if len(text) > 0 {
			arg = append([]byte("["+strings.Repeat("null,", i)+"null "), text...)
		}
		return explain(invalidArgument(i, err), arg, len(params))
	}

	text, closed := cutDelimiter(text, ']')
	if isWhole := ok && closed && len(plainjson.TrimSpace(text)) == 0; !isWhole {
		return explain(errNoArray, arg, len(params))
	}
	return nil
}

func cutDelimiter(text []byte, delimiter byte) (rest []byte, found bool) {
	text = plainjson.TrimSpace(text)
	if len(text) == 0 || text[0] != delimiter {
		return nil, false
	}
	return text[1:], true
}

// read sets p to the value with which text begins, and returns the rest. With an error, it returns the rest only if
// the value is valid JSON.
func (c *Codec) read(text []byte, p variable) ([]byte, error) {
	if rest, ok := p.read(text); ok {
		return rest, nil
	}

	d := jsontext.NewDecoder(bytes.NewBuffer(text), json.DefaultOptionsV1())
	value, err := d.ReadValue()
	if err != nil {
		return nil, err
	}

	// An unmarshaler may keep its receiver and its text. So it gets a new variable, and a copy of the text.
	v := reflect.New(p.value.Type()).Elem()
	if err = c.decode(value.Clone(), v); err == nil {
		p.value.Set(v)
	}
	return text[d.InputOffset():], err
}

// Writer returns a function that is like Results, but appends to b. The results must be addressable.
func (c *Codec) Writer(results []reflect.Value) func(b []byte) ([]byte, error) {
	variables := c.plan(results)
	return func(b []byte) ([]byte, error) { return c.writeAll(b, variables) }
}

func (c *Codec) writeAll(b []byte, results []variable) (_ []byte, err error) {
	switch len(results) {
	case 0:
		return append(b, "null"...), nil
	case 1:
		return c.write(b, results[0])
	}

	delimiter := byte('[')
	for _, r := range results {
		if b, err = c.write(append(b, delimiter), r); err != nil {
			return nil, err
		}
		delimiter = ','
	}
	return append(b, ']'), nil
}

func (c *Codec) write(b []byte, r variable) ([]byte, error) {
	content := r.value
	if content.Kind() == reflect.Interface {
		content = content.Elem()
	}
	if c.Messages != nil && content.IsValid() && c.isMessage(content.Type()) {
		text, err := c.Messages.Marshal(content)
		return append(b, text...), err
	}

	if r.value.CanAddr() {
		if longer := r.plan.Append(b, r.value); longer != nil {
			return longer, nil
		}
	}

	text, err := c.encode(r.value)
	return append(b, text...), err
}
