package guest

import (
	"reflect"
	"runtime"
)

// Schedule, unless it is nil, says whether due timers fire before the running update, and whether the goroutines that it
// has started wait for a later message. The main package of a raft.FSM for twins sets it: behind Raft, both happen.
var Schedule func() (timersFirst, goroutinesLater bool)

func schedule() (timersFirst, goroutinesLater bool) {
	if Schedule == nil {
		return false, false
	}
	return Schedule()
}

// runTimers runs the functions of due timers. Only the scheduler starts them.
func runTimers() {
	runtime.Gosched()
	runGoroutines()
}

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
