//go:build linux && amd64

package exact

import "slices"

// sigSetxid is the signal with which Go and the C library make every thread execute a call such as setgid. The sender
// waits until all have done so. A thread in an emulated wait is stopped and receives no signals, so it must be woken.
const sigSetxid = 33

// noteSetxid handles a thread that is about to send sigSetxid. Once the signal is sent, it queues the receiving thread
// to be woken.
func (sg *signals) noteSetxid(t *thread) {
	id := int(t.argument(1))
	t.stopAtReturn, t.onReturn = true, func() {
		if i := slices.IndexFunc(t.proc.threads, func(x *thread) bool { return x.id == id }); i >= 0 {
			sg.setxidPending = append(sg.setxidPending, t.proc.threads[i])
		}
	}
}
