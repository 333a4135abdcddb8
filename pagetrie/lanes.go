package pagetrie

import "github.com/lockstep-raft/lockstep/pagetrie/sha256x2"

// lanes queues messages and hashes them two at a time. Queuing also separates the loads of scattered hashes from the
// arithmetic, so that cache misses overlap.
type lanes struct {
	buf   []byte
	queue []queued
}

// queued is a padded message in buf, and the destination of its digest.
type queued struct {
	from, to int
	digest   *Hash
}

const (
	laneRoom    = longestMessage + 2*64 // of one message with padding
	laneBytes   = 32 << 10              // greatest capacity
	laneAtFirst = 4 << 10
)

// begin makes room for one message. The caller appends the message to the result and passes that to end.
func (q *lanes) begin() []byte {
	if cap(q.buf)-len(q.buf) < laneRoom {
		q.makeRoom()
	}
	return q.buf[len(q.buf):]
}

func (q *lanes) makeRoom() {
	if cap(q.buf) == laneBytes {
		q.run()
		return
	}
	q.buf = append(make([]byte, 0, min(max(2*cap(q.buf), laneAtFirst), laneBytes)), q.buf...)
}

// end queues message. The next run stores its digest.
func (q *lanes) end(message []byte, digest *Hash) {
	from := len(q.buf)
	to := from + len(sha256x2.Pad(message))
	q.buf = q.buf[:to]
	q.queue = append(q.queue, queued{from, to, digest})
}

// run hashes the queued messages.
func (q *lanes) run() {
	all := q.queue
	for ; len(all) > 1; all = all[2:] {
		a, b := &all[0], &all[1]
		sha256x2.SumPadded2((*[32]byte)(a.digest), (*[32]byte)(b.digest), q.buf[a.from:a.to], q.buf[b.from:b.to])
	}
	if len(all) == 1 {
		sha256x2.SumPadded((*[32]byte)(all[0].digest), q.buf[all[0].from:all[0].to])
	}
	clear(q.queue)
	q.buf, q.queue = q.buf[:0], q.queue[:0]
}
