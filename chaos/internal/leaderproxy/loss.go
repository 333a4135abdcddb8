package leaderproxy

import (
	"math/rand/v2"
	"sync"
	"time"
)

// loss is a way to lose the reply of an update that has run. A kill seldom falls between a commit and its reply, so a
// direct proxy loses replies itself.
type loss struct{ text string }

func (l *loss) Error() string { return l.text }

var (
	lostToBreak   = &loss{"the connection broke"}
	lostToTimeout = &loss{"the command got 504"}
	lostToSilence = &loss{"the replica fell silent"}
)

// silence is the time after which lostToSilence breaks the connection, unless the client gives up earlier.
const silence = 3 * time.Second

// lossRates are the shares of lost replies, of which the seed picks one.
var lossRates = []float64{0.02, 0.05, 0.1}

// losses decides which replies are lost. It is safe for concurrent use.
type losses struct {
	rate float64

	mu      sync.Mutex
	random  *rand.Rand
	updates int
}

func newLosses(seed uint64) *losses {
	random := rand.New(rand.NewPCG(seed, 0x6c6f7373))
	return &losses{random: random, rate: lossRates[random.IntN(len(lossRates))]}
}

// next returns the loss of the next update's reply, or nil.
func (l *losses) next() *loss {
	l.mu.Lock()
	defer l.mu.Unlock()

	// A short test makes few updates, so the rate begins at a quarter.
	rate := max(l.rate, 4/float64(16+l.updates))
	l.updates++
	if l.random.Float64() >= rate {
		return nil
	}

	// Silence is rare, since it takes the time in which the client could make further calls.
	switch n := l.random.IntN(16); {
	case n == 0:
		return lostToSilence
	case n < 8:
		return lostToTimeout
	}
	return lostToBreak
}
