package pagetrie

import "github.com/lockstep-raft/lockstep/pagetrie/sha256x2"

// lanes queues SHA-256 inputs (messages) and hashes them in batches with package sha256x2. Queuing also separates
// the loads of scattered hashes from the arithmetic, so that cache misses overlap.
type lanes struct {
	buf   []byte
	queue []queued
}

// queued locates one padded SHA-256 input in lanes.buf, and says where to store its digest.
type queued struct {
	from, to int
	digest   *Hash
}

const (
	laneRoom    = longestMessage + 2*64 // room for the longest message with its padding
	laneBytes   = 32 << 10              // maximum capacity of lanes.buf
	laneAtFirst = 4 << 10
)

// begin returns an empty slice with room for one SHA-256 input. The caller appends the input to it and passes the
// result to end.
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

// end queues message, which was built on the result of begin. The next call of run stores its hash in *digest.
func (q *lanes) end(message []byte, digest *Hash) {
	from := len(q.buf)
	to := from + len(sha256x2.Pad(message))
	q.buf = q.buf[:to]
	q.queue = append(q.queue, queued{from, to, digest})
}

// run hashes the queued messages.
func (q *lanes) run() {
	var messages [sha256x2.Lanes][]byte
	var sums [sha256x2.Lanes][sha256x2.Size]byte
	for rest := q.queue; len(rest) > 0; {
		n := min(len(rest), len(messages))
		for i, m := range rest[:n] {
			messages[i] = q.buf[m.from:m.to]
		}
		sha256x2.SumPaddedAll(sums[:n], messages[:n])
		for i, m := range rest[:n] {
			*m.digest = sums[i]
		}
		rest = rest[n:]
	}

	clear(q.queue)
	q.buf, q.queue = q.buf[:0], q.queue[:0]
}
