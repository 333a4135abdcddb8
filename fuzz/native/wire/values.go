package wire

import (
	"encoding/json"
	"reflect"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

var (
	typesMu sync.Mutex
	types   codec.Types
)

// AddOneofCases makes the structs that stand for the cases of protobuf oneofs known, each by a nil pointer.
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

// Reply returns Call.Reply for the results of a method, as package guest encodes them, or the error among them.
func Reply(method string, results []reflect.Value) (reply []byte, failure error) {
	const caseOk = 0
	l := layout{header: JSONHeaders[method].Results}
	if last := len(results) - 1; last >= 0 && results[last].Type() == errorType {
		if !results[last].IsNil() {
			return nil, results[last].Interface().(error)
		}
		reply = append(make([]byte, 0, 128), caseOk)
		results = results[:last]
		l.inVariant = true
	}

	if len(results) == 1 && results[0].Kind() == reflect.Interface && results[0].Type().NumMethod() == 0 {
		if err, ok := results[0].Interface().(error); ok && hasText(err) {
			return nil, err
		}
		text, _ := json.Marshal(results[0].Interface()) // without it, the reply only offers no values
		reply = []byte{caseOk}
		results = []reflect.Value{reflect.ValueOf(strings.ToValidUTF8(string(text), "\uFFFD"))}
	}

	reply, _ = l.appendValues(reply, results, resultText)
	return reply, nil
}

// hasText reports whether the method Error returns. Package guest takes a result whose Error panics for a success.
func hasText(err error) bool {
	defer func() { _ = recover() }()
	_ = err.Error()
	return true
}
