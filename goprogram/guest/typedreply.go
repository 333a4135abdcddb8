package guest

import (
	"fmt"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// answerTyped answers a call in JSON that has codec.TypedReplySuffix. Every path for calls in JSON must end here for
// such a call. It traps if and only if a call without a suffix would.
func (m *Method) answerTyped(out []reflect.Value) {
	var text []byte
	if m.failure(out) == nil {
		text = m.marshalResults()
	}

	data, err := m.encodeReply(out)
	if err != nil { // such as for a string that is not UTF-8
		data = codec.JSONReply{Text: text}.Append(nil)
	}
	reply(data)
}

// marshalResults returns the results in JSON, or traps with codec.MarshalTrap, also for a marshaler's panic.
func (m *Method) marshalResults() []byte {
	defer func() {
		if p := recover(); p != nil {
			trap(codec.MarshalTrap + errorText(fmt.Errorf("panic: %v", p)) + places(false))
		}
	}()

	text, err := m.json.appendResults(make([]byte, 0, 128)) // buffer is about to hold the reply
	if err != nil {
		trap(codec.MarshalTrap + errorText(err))
	}
	return text
}
