package jsoncall

import (
	"encoding"
	"encoding/json"
	"errors"
	"reflect"
)

// Only a type's own unmarshaler knows which texts it accepts. So examples are made in the module, which can try them.

// Examples returns a JSON array with an array of valid arguments for each method, for a user to edit. request has the
// names of each method's parameters, in JSON.
func (c *Codec) Examples(request []byte, methods [][]reflect.Type) ([]byte, error) {
	var names [][]string
	if err := json.Unmarshal(request, &names); err != nil || len(names) != len(methods) {
		return nil, errors.New("want the names of each method's parameters")
	}

	e := c.newExampleMaker()
	var all [][]byte
	for i, types := range methods {
		if len(names[i]) != len(types) {
			return nil, errors.New("want a name for each parameter")
		}
		var args [][]byte
		for j, t := range types {
			args = append(args, e.example(t, names[i][j]))
		}
		all = append(all, array(args))
	}
	return array(all), nil
}

type exampleMaker struct {
	*Codec
	// guesses are JSON values to offer to an unmarshaler, which cannot list what it accepts. If it refuses them all, an
	// example may be null.
	guesses [][]byte
	// isInSlice is set while a slice's element is filled. Nested slices stay empty, since types can be recursive.
	isInSlice bool
}

func (c *Codec) newExampleMaker() exampleMaker {
	e := exampleMaker{Codec: c}
	for _, text := range c.Texts {
		quoted, _ := json.Marshal(text) // a string always marshals
		e.guesses = append(e.guesses, quoted)
	}
	e.guesses = append(e.guesses, []byte("1"), []byte("{}"), []byte("[]"), []byte("true"))
	return e
}

// example returns a value that decodes as t, or null if it finds none.
func (e *exampleMaker) example(t reflect.Type, name string) []byte {
	// Few methods expect a nil pointer as their argument.
	v := reflect.New(t).Elem()
	if t.Kind() == reflect.Pointer {
		v.Set(reflect.New(t.Elem()))
	}
	e.fill(reflect.Indirect(v), name)
	if text, ok := e.roundTrip(v); ok {
		return text
	}

	for _, text := range e.guesses {
		if _, ok := e.try(text, t); ok {
			return text
		}
	}
	return []byte("null")
}

// fill makes the zero value v show its shape. A string gets the name of its parameter or field.
func (e *exampleMaker) fill(v reflect.Value, name string) {
	switch t := v.Type(); {
	case v.CanSet() && hasUnmarshaler(t):
		e.guess(v)
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			e.fill(v.Field(i), t.Field(i).Name)
		}
	case !v.CanSet():
	case t.Kind() == reflect.String:
		v.SetString(name)
	case t.Kind() == reflect.Slice:
		e.fillSlice(v, name)
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
	case t.Kind() == reflect.Array && t.Len() > 0:
		e.fill(v.Index(0), name)
		for i := 1; i < t.Len(); i++ {
			v.Index(i).Set(v.Index(0))
		}
	}
}

// fillSlice gives a slice of structs one element, which shows their fields. Other slices are empty.
func (e *exampleMaker) fillSlice(v reflect.Value, name string) {
	t := v.Type()
	if t.Elem().Kind() == reflect.Struct && !e.isInSlice {
		v.Set(reflect.MakeSlice(t, 1, 1))
		e.isInSlice = true
		e.fill(v.Index(0), name)
		e.isInSlice = false

		if _, ok := e.roundTrip(v); ok {
			return
		}
	}
	v.Set(reflect.MakeSlice(t, 0, 0))
}

func hasUnmarshaler(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// guess replaces the zero value v if its own unmarshaler refuses it.
func (e *exampleMaker) guess(v reflect.Value) {
	if _, ok := e.roundTrip(v); ok {
		return
	}
	for _, text := range e.guesses {
		if decoded, ok := e.try(text, v.Type()); ok {
			v.Set(decoded)
			return
		}
	}
}

// roundTrip encodes v, and reports whether the text decodes again.
func (e *exampleMaker) roundTrip(v reflect.Value) (text []byte, ok bool) {
	defer func() { _ = recover() }() // a marshaler need not expect a zero value
	text, err := e.encode(v)
	if err != nil {
		return nil, false
	}
	_, ok = e.try(text, v.Type())
	return text, ok
}

// try decodes text as a value of type t.
func (e *exampleMaker) try(text []byte, t reflect.Type) (v reflect.Value, ok bool) {
	defer func() { _ = recover() }() // nor an unmarshaler a guess
	v = reflect.New(t).Elem()
	return v, e.decode(text, v) == nil
}
