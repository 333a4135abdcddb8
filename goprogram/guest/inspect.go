package guest

import (
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Inspect handles the query for a codec.Inspection.
func Inspect() {
	runMethod(func() {
		request, ok := codec.ParseInspection(argument())
		if !ok || request.Method >= len(methods) {
			trap("invalid inspection")
		}

		if err := methods[request.Method].inspect(request); err != nil {
			reject(errorText(err))
		} else {
			reply(nil)
		}
	})
}

// inspect returns the reason to reject a request. Candid that does not decode has none: a call would report that.
func (m *Method) inspect(request codec.Inspection) error {
	if isJSON(request.Arg) {
		if err := m.json.readParams(request.Arg); request.Unmarshalers {
			return err
		}
		return nil
	}

	// A JSON value has passed through its unmarshaler. The query's end undoes this change.
	unmarshaled := map[reflect.Type]bool{}
	if unmarshal := codec.JSONValues.Unmarshal; unmarshal != nil {
		codec.JSONValues.Unmarshal = func(text []byte, pointer any) error {
			unmarshaled[reflect.TypeOf(pointer).Elem()] = true
			return unmarshal(text, pointer)
		}
	}

	values, err := codec.Decode(request.Arg, m.params)
	if err != nil || !request.Unmarshalers {
		return nil
	}
	return JSON.Refusal(values, unmarshaled)
}
