package wire

import (
	"encoding/json"
	"reflect"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// This file converts the Go values of a native call to and from Candid, with the codec that a module uses.

var (
	typesMu sync.Mutex
	// types caches the codec of each Go type. It is guarded by typesMu.
	types codec.Types
)

// AddOneofCases registers the structs that stand for the cases of protobuf oneofs. Each is given as a nil pointer.
func AddOneofCases(pointers ...any) {
	typesMu.Lock()
	defer typesMu.Unlock()
	types = codec.Types{Cases: types.Cases} // the codecs so far lack the cases
	clear(jsonCodecs)
	for _, p := range pointers {
		types.Cases = append(types.Cases, reflect.TypeOf(p))
	}
}

// CodecOf returns the codec of a type that a message can carry.
func CodecOf(t reflect.Type) *codec.Type {
	typesMu.Lock()
	defer typesMu.Unlock()
	return types.Of(t)
}

// Arguments returns Call.Arg for the arguments of a method. ok is false if a message cannot carry them, or would be
// too long.
func Arguments(method string, args []reflect.Value) (_ []byte, ok bool) {
	return layout{header: JSONHeaders[method].Args}.appendValues(nil, args, argumentText)
}

// DecodeLike returns the arguments in a message with its header, as new values with the types of like.
func DecodeLike(message []byte, like []reflect.Value) ([]reflect.Value, error) {
	return codec.Decode(message, layout{}.codecs(like))
}

func (l layout) appendValues(message []byte, values []reflect.Value, toJSON codec.JSONWriter) ([]byte, bool) {
	for i, c := range l.codecs(values) {
		var err error
		if message, err = c.AppendWith(message, values[i], toJSON); err != nil || len(message) > MaxMessageBytes {
			return nil, false
		}
	}
	return message, true
}

var errorType = reflect.TypeFor[error]()

// Reply returns Call.Reply for the results of a method, as package guest encodes them. If the results say that the call
// has failed, it returns their error instead.
func Reply(method string, results []reflect.Value) (reply []byte, failure error) {
	const caseOk = 0
	l := layout{header: JSONHeaders[method].Results}

	// A method that returns an error replies with a variant, whose case Ok has the other results.
	if last := len(results) - 1; last >= 0 && results[last].Type() == errorType {
		if !results[last].IsNil() {
			return nil, results[last].Interface().(error)
		}
		reply = append(make([]byte, 0, 128), caseOk)
		results = results[:last]
		l.inVariant = true
	}

	// A single result of type any, like that of a raft.FSM's Apply, is a failure if it holds an error. Any other value
	// is sent as JSON text.
	if len(results) == 1 && results[0].Kind() == reflect.Interface && results[0].Type().NumMethod() == 0 {
		if err, ok := results[0].Interface().(error); ok && hasText(err) {
			return nil, err
		}
		text, _ := json.Marshal(results[0].Interface()) // on an error, the search only lacks these values
		reply = []byte{caseOk}
		results = []reflect.Value{reflect.ValueOf(strings.ToValidUTF8(string(text), "\uFFFD"))}
	}

	reply, _ = l.appendValues(reply, results, resultText)
	return reply, nil
}

// hasText reports whether err.Error returns without a panic. Package guest counts a result whose Error panics as a
// success.
func hasText(err error) bool {
	defer func() { _ = recover() }()
	_ = err.Error()
	return true
}
