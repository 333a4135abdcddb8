package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"
)

// Program is what a generated file knows about the program that it calls.
type Program struct {
	// Name is the name of its installation, unless Config has another.
	Name string
	// Marshal and Unmarshal convert its values. They are those of package exactjson.
	Marshal   func(pointer any) ([]byte, error)
	Unmarshal func(text []byte, pointer any) error
	// Errors has its exported errors, by their names in responses.
	Errors map[string]error
}

// decode stores the method's results, or returns the call's error.
func (p *Program) decode(r *response, method string, results []any) error {
	switch r.Outcome {
	case "ok":
		if err := p.decodeResults(r.Result, results); err != nil {
			return fmt.Errorf("%s: %w: %w", method, ErrResultLost, err)
		}
		return nil
	case "error":
		return &MethodError{text: r.Error, names: r.ErrorIs, values: r.ErrorAs, program: p}
	case "panic":
		return fmt.Errorf("%s: %w: %w", method, ErrPanic, r.cause)
	case "ran":
		return fmt.Errorf("%s: %w: %w", method, ErrResultLost, r.cause)
	default:
		return fmt.Errorf("%s: %w: %w", method, ErrRefused, r.cause)
	}
}

// decodeResults reads one result as itself, and several as an array.
func (p *Program) decodeResults(text json.RawMessage, results []any) error {
	values := []json.RawMessage{text}
	if len(results) > 1 && (json.Unmarshal(text, &values) != nil || len(values) != len(results)) {
		return errors.New("the method has another number of results: generate the client again")
	}
	for i, result := range results {
		if string(values[i]) == "null" && !isNullable(result) {
			return fmt.Errorf("the method has returned no %v: generate the client again", reflect.TypeOf(result).Elem())
		}
		if err := p.Unmarshal(values[i], result); err != nil {
			return err
		}
	}
	return nil
}

// isNullable reports whether null can be the JSON of the value that pointer points to.
func isNullable(pointer any) bool {
	t := reflect.TypeOf(pointer)
	switch t.Elem().Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		return true
	}
	_, isTime := pointer.(*time.Time)
	_, writesJSON := pointer.(json.Marshaler)
	_, readsJSON := pointer.(json.Unmarshaler)
	_, readsStream := t.MethodByName("UnmarshalJSONFrom")
	return (writesJSON || readsJSON || readsStream) && !isTime
}
