//go:build wasip1

package guest

import "reflect"

// KeepReply, unless it is nil, receives the results of each call. The main package of a module for twins sets it.
var KeepReply func(state any, results []reflect.Value)

// keepReply passes out to KeepReply. The other results of a method that has failed mean nothing.
func (m *Method) keepReply(out []reflect.Value) {
	switch {
	case KeepReply == nil:
	case m.failure(out) != nil:
		KeepReply(anchor.state, nil)
	case m.fails:
		KeepReply(anchor.state, out[:len(out)-1])
	default:
		KeepReply(anchor.state, out)
	}
}

// ServeHidden handles an update that only a search sends, and that is in no interface. It replies with the bytes that
// handle returns, or rejects with its error.
func ServeHidden(handle func(state any, arg []byte) ([]byte, error)) {
	before := measureHeap()
	runMethod(func() {
		if data, err := handle(anchor.state, argument()); err != nil {
			reject(errorText(err))
		} else {
			reply(data)
		}
	})
	run(runGoroutines)
	paceCollector(before)
}
