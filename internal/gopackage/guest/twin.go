//go:build wasip1

package guest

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
