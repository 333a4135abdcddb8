package guest

import (
	"errors"
	"reflect"
	"strconv"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// JSON converts the values of calls in JSON. The generated main package sets it to a jsoncall.Codec. It is nil in a
// module for a search, which then need not link encoding/json.
var JSON interface {
	UsePlain()
	Prepare(types []reflect.Type)
	Reader(params []reflect.Value) func(arg []byte) error
	Writer(results []reflect.Value) func(b []byte) ([]byte, error)
	MarshalSmall(pointer any, limit int) []byte
	Examples(request []byte, methods [][]reflect.Type) ([]byte, error)
	Refusal(values []reflect.Value, unmarshaled map[reflect.Type]bool) error
}

func isJSON(arg []byte) bool { return JSON != nil && codec.IsJSON(arg) }

// jsonCall holds what all calls of a method in JSON reuse.
type jsonCall struct {
	variables
	readParams    func(arg []byte) error
	appendResults func(b []byte) ([]byte, error)
	resultCount   int // without a final error
}

// prepareJSON makes the plans of all methods. On first use, queries and searches would do so again and again, since
// their changes are discarded.
func prepareJSON() {
	if JSON == nil {
		return
	}
	if internals != nil { // the version of Go is supported
		JSON.UsePlain()
	}

	for i := range methods {
		m := &methods[i]
		v := m.newVariables()
		sent := v.results
		if m.fails {
			sent = sent[:len(sent)-1]
		}
		m.json = jsonCall{variables: v, readParams: JSON.Reader(v.params), appendResults: JSON.Writer(sent),
			resultCount: len(sent)}
	}
}

// hasJSONClients is set by a client's call in JSON, and hasFilledCaches by fillJSONCaches.
var hasJSONClients, hasFilledCaches bool

// fillJSONCaches has encoding/json analyze the types of all methods, which each query would otherwise repeat. Its caches
// draw random numbers. So this waits for a client's first update in JSON: until then, the program gets the same numbers,
// and the same order of its maps, as in a module without JSON.
func fillJSONCaches() {
	hasFilledCaches = true
	for _, m := range methods {
		list := m.paramTypes()
		for _, r := range m.json.results {
			list = append(list, r.Type())
		}
		JSON.Prepare(list)
	}
}

// callArgument is like argumentOfSize, but returns a call in JSON in buffer if it fits. Other arguments need memory of
// their own, since the decoded values alias it.
func callArgument(size int) []byte {
	if JSON == nil || size > len(buffer) {
		return argumentOfSize(size)
	}

	// Most arguments are short enough for one call of the host.
	head := buffer[:min(size, 1024)]
	msgArgDataCopy(&buffer[0], 0, uint32(len(head)))
	arg := buffer[:size]
	if !codec.IsJSON(head) {
		arg = make([]byte, size)
		copy(arg, head)
		clear(head)
	}

	if tail := arg[len(head):]; len(tail) > 0 {
		msgArgDataCopy(&tail[0], uint32(len(head)), uint32(len(tail)))
	}
	return arg
}

// clearBuffer zeroes up to n bytes of buffer. A page that ends a round as it began is neither hashed nor stored.
func clearBuffer(n int) { clear(buffer[:min(n, len(buffer))]) }

// maxRejection bounds the text of an invalid argument, which may quote all of it.
const maxRejection = 1000

// serveJSON is serve for a call in JSON.
func (m *Method) serveJSON(arg []byte) {
	expected, exact := codec.WantsExact(arg)
	if expected != 0 && expected != m.json.resultCount {
		reject("the method has " + strconv.Itoa(m.json.resultCount) + " results, and the client expects " +
			strconv.Itoa(expected) + ": generate the client again")
	} else if err := m.json.readParams(arg); err != nil {
		text := err.Error()
		reject(errorText(errors.New(text[:min(len(text), maxRejection)])))
	} else {
		m.Call(m.json.addresses)
		m.keepReply(m.json.results)
		if codec.WantsTypedReply(arg) {
			m.answerTyped(m.json.results)
		} else {
			hasJSONClients = true
			m.answerJSON(codec.WantsSentinels(arg), exact, codec.WantsErrorValues(arg))
		}
	}

	m.json.clear()
	if len(arg) <= len(buffer) {
		clearBuffer(len(arg))
	}
}

// answerJSON replies with the method's results. An error gets its values too, up to a message of valueLimit bytes.
func (m *Method) answerJSON(withSentinels, exact bool, valueLimit int) {
	// The header has the length of the text. So the text is written first, behind room for any header, and then moves.
	const room = 40
	data := buffer[:room]

	var err error
	failure := m.failure(m.json.results)
	if failure != nil {
		data = append(data, errorText(failure)...)
	} else if data, err = m.json.appendResults(data); err != nil {
		trap(codec.MarshalTrap + errorText(err))
	}

	answer := codec.JSONReply{Text: data[room:], Failed: failure != nil}
	if answer.Failed && withSentinels {
		answer.Sentinels = sentinelsOf(failure, exact)
	}
	if answer.Failed && valueLimit > 0 {
		addErrorValues(&answer, failure, valueLimit)
	}
	message := answer.Append(data[:0])
	reply(message)
	clearBuffer(max(len(data), len(message)))
}

func (m *Method) paramTypes() []reflect.Type {
	list := make([]reflect.Type, len(m.json.params))
	for i, p := range m.json.params {
		list[i] = p.Type()
	}
	return list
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
