package icapi

import (
	"runtime"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// certifier lets concurrent calls share one BLS signature, which costs more than the rest of a call. The first caller
// signs a tree with the statuses of all calls that have arrived by then. Each caller's certificate reveals only its own
// status.
type certifier struct {
	// signing is held during a signature. The next batch grows meanwhile.
	signing sync.Mutex

	mu   sync.Mutex
	open *batch // guarded by mu; nil if no caller waits
}

// batch is a set of finished calls whose statuses are certified with one signature.
type batch struct {
	statuses certificate.Children
	time     int64 // the latest agent time, in nanoseconds, among the states from which the statuses were read

	signed    chan struct{} // closed when the fields below are set
	tree      *certificate.Tree
	signature certificate.Signature
}

// certify returns a certificate for a request's final status. time is the agent time of the state from which the status
// was read.
func (c *certifier) certify(id envelope.Hash, status *certificate.Tree, time int64) []byte {
	label := string(id[:])
	c.mu.Lock()
	first := c.open == nil
	if first {
		c.open = &batch{statuses: certificate.Children{}, signed: make(chan struct{})}
	}
	b := c.open
	b.statuses[label], b.time = status, max(b.time, time)
	c.mu.Unlock()
	if first {
		c.sign(b)
	}
	<-b.signed
	return b.signature.Certify(b.tree.Reveal([]string{"time"}, []string{"request_status", label}))
}

func (c *certifier) sign(b *batch) {
	// Yield, so that the other calls that the same round has answered can join this batch.
	runtime.Gosched()
	c.signing.Lock()
	defer c.signing.Unlock()
	c.mu.Lock()
	c.open = nil
	c.mu.Unlock()
	b.tree = certificate.Map(certificate.Children{
		"request_status": certificate.Map(b.statuses), "time": certificate.Nat(uint64(b.time)),
	})
	b.signature = certificate.Sign(b.tree)
	close(b.signed)
}
