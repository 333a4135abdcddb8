//go:build wasip1

package guest

import (
	"errors"
	"reflect"

	"github.com/lockstep-raft/lockstep/internal/gopackage/guest/codec"
)

// JSON converts the values of calls in JSON. The generated main package sets it to a jsoncall.Codec. It is nil in a
// module for a search, which then need not link encoding/json.
var JSON interface {
	Prepare(types []reflect.Type)
	Arguments(arg []byte, types []reflect.Type) ([]reflect.Value, error)
	Results(values []reflect.Value) ([]byte, error)
	Examples(request []byte, methods [][]reflect.Type) ([]byte, error)
}

func isJSON(arg []byte) bool { return JSON != nil && codec.IsJSON(arg) }

// maxRejection bounds the text of an invalid argument, which may quote all of it.
const maxRejection = 1000

// serveJSON is serve for a call in JSON.
func (m *Method) serveJSON(arg []byte) {
	jsonUsed = true
	in, err := JSON.Arguments(arg, m.paramTypes())
	if err != nil {
		text := err.Error()
		reject(errorText(errors.New(text[:min(len(text), maxRejection)])))
		return
	}

	out := m.invoke(in)
	m.keepReply(out)
	if codec.WantsTypedReply(arg) {
		m.answerTyped(out)
		return
	}
	if err := m.failure(out); err != nil {
		reply(codec.JSONReply{Text: []byte(errorText(err)), Failed: true}.Append(buffer[:0]))
		return
	}

	if m.fails {
		out = out[:len(out)-1]
	}
	text, err := JSON.Results(out)
	if err != nil {
		trap(codec.MarshalTrap + errorText(err))
	}
	reply(codec.JSONReply{Text: text}.Append(buffer[:0]))
}

func (m *Method) paramTypes() []reflect.Type {
	list := make([]reflect.Type, len(m.params))
	for i, p := range m.params {
		list[i] = p.Go()
	}
	return list
}

// jsonUsed is set by a call in JSON, and jsonPrepared once an update has then filled the caches of encoding/json.
var jsonUsed, jsonPrepared bool

// prepareJSON fills the caches for all methods. Queries would otherwise do so each time, since their changes are
// discarded. It waits for the first update in JSON, so that other uses of the module pay nothing.
func prepareJSON() {
	jsonPrepared = true
	for _, m := range methods {
		list := m.paramTypes()
		for _, r := range m.results {
			list = append(list, r.Go())
		}
		JSON.Prepare(list)
	}
}

// Examples handles the query that returns valid arguments in JSON for each method.
func Examples() {
	runMethod(func() {
		var params [][]reflect.Type
		for _, m := range methods {
			params = append(params, m.paramTypes())
		}

		if text, err := JSON.Examples(argument(), params); err != nil {
			reject(errorText(err))
		} else {
			reply(codec.JSONReply{Text: text}.Append(nil))
		}
	})
}
