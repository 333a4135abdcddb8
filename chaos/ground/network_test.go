package ground

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// untold is a tap that ignores all events.
type untold struct{ Tap }

// On a link that is both slow and corrupting, the sender gets an error within the timeout, before the whole message
// would have arrived.
func TestSenderHearsWithinItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNetwork(rand.New(rand.NewPCG(1, 0)), 2*time.Second, &Watchdog{})
		from, to := NewTransport(n, 1, &Gate{}, untold{}), NewTransport(n, 2, &Gate{}, untold{})
		n.Attach(to)
		n.Add(&Rule{Links: map[[2]int]bool{{1, 2}: true}, Apply: func(_ *rand.Rand, _ int, f *Fate) { f.Delay, f.Corrupt = time.Minute, true }})
		began := time.Now()
		_, err := from.call("n2", &raft.RequestVoteRequest{}, nil)
		if took := time.Since(began); !errors.Is(err, ErrCorrupt) || took > n.Timeout {
			t.Errorf("%v after %v of virtual time", err, took)
		}
	})
}
