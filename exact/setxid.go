//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
)

// summons is the signal with which Go and the C library have each thread make a call, as setgid. The sender waits until all have done so.
// A thread that waits here stands still and gets no signal, so its wait must end.
const summons = 33

// summon is for a thread that is about to send that signal.
func (b *baton) summon(t *thread) {
	id := int(t.argument(1))
	t.toEnd, t.after = true, func() {
		if i := slices.IndexFunc(t.of.threads, func(x *thread) bool { return x.id == id }); i >= 0 {
			b.summoned = append(b.summoned, t.of.threads[i])
		}
	}
}

// rouse ends the wait of a thread for which a signal is pending. It says whether there was such a wait.
func (b *baton) rouse(t *thread) bool {
	m := &t.of.monitor
	waits := !t.held && slices.Contains(b.waiting, t) || m.thread == t && m.dozes
	if waits {
		t.fail(syscall.EINTR)
		b.woken(t)
	}
	return waits
}
