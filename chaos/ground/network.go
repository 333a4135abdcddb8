package ground

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Network carries messages between replicas: each is a message of its own with its own fate, decided by the rules of
// the faults that are on.
type Network struct {
	// Base is what a message takes on an undisturbed link, Timeout how long its sender waits for the answer.
	Base, Timeout time.Duration
	Watch         *Watchdog
	// Told, if not nil, is notified of every message.
	Told Listener

	mu    sync.Mutex
	rng   *rand.Rand
	ends  map[int]*Transport // by replica
	rules []*Rule

	timers sync.Pool // of *time.Timer, stopped
}

// NewNetwork returns a network that takes its randomness from rng. A sender waits for an answer until timeout.
func NewNetwork(rng *rand.Rand, timeout time.Duration, w *Watchdog) *Network {
	return &Network{Base: 500 * time.Microsecond, Timeout: timeout, Watch: w, Told: nobody{}, rng: rng, ends: map[int]*Transport{}}
}

// Listener is told what becomes of messages.
type Listener interface {
	// Sends tells that a replica sends a message to another one, and what becomes of it.
	Sends(from, to int, command any, f *Fate)
	// Answers tells how a request ended for who sent it.
	Answers(from, to int, command, answer any, err error)
}

type nobody struct{}

func (nobody) Sends(int, int, any, *Fate)        {}
func (nobody) Answers(int, int, any, any, error) {}

// timer returns a timer that fires after d; release it with done. Each message waits three times.
func (n *Network) timer(d time.Duration) *time.Timer {
	if t, ok := n.timers.Get().(*time.Timer); ok {
		t.Reset(d)
		return t
	}
	return time.NewTimer(d)
}

func (n *Network) done(t *time.Timer) {
	t.Stop()
	n.timers.Put(t)
}

// Rule is what one fault does to messages.
type Rule struct {
	// Links are the directed pairs of replicas that it is about.
	Links map[[2]int]bool
	// Installs restricts it to InstallSnapshot.
	Installs bool
	Rate     float64
	Apply    func(r *rand.Rand, size int, f *Fate)
	// hits counts the messages that it had an effect on.
	hits uint64
}

// Fate is what becomes of a message.
type Fate struct {
	// Lost messages are never answered; reset ones fail at once.
	Lost, Reset bool
	Delay       time.Duration
	// Crawl is the part of delay that a message's size costs, on the slowest stretch of its way.
	Crawl time.Duration
	// Again is the time after which a second copy arrives; 0 for none.
	Again time.Duration
	// Corrupt flips a bit of a stream, limit ends it early (-1: not), bytes a second slow it down (0: not).
	Corrupt bool
	Limit   int
	Slow    int
	// slowed is the rule that says so: when it ends the stream goes on at full speed.
	slowed *Rule
}

// These are the ends of requests that failed.
var (
	ErrTimeout = errors.New("i/o timeout")
	ErrReset   = errors.New("connection reset by peer")
	ErrCorrupt = errors.New("connection closed: bad checksum")
)

// Add puts a rule in force.
func (n *Network) Add(r *Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rules = append(n.rules, r)
}

// Remove ends a rule and gives the number of messages that it has hit.
func (n *Network) Remove(r *Rule) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range n.rules {
		if n.rules[i] == r {
			n.rules = append(n.rules[:i:i], n.rules[i+1:]...)
			break
		}
	}
	return r.hits
}

// Has reports whether a rule is in force.
func (n *Network) Has(r *Rule) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.rules, r)
}

// Decide draws a message's fate.
func (n *Network) Decide(from, to, size int, install bool) Fate {
	n.mu.Lock()
	defer n.mu.Unlock()
	f := Fate{Delay: n.Base + time.Duration(n.rng.Int64N(int64(n.Base))), Limit: -1}
	for _, r := range n.rules {
		if !r.Links[[2]int{from, to}] || r.Installs && !install || r.Rate > 0 && n.rng.Float64() >= r.Rate {
			continue
		}
		r.hits++
		r.Apply(n.rng, size, &f)
		if f.Slow > 0 && f.slowed == nil {
			f.slowed = r
		}
	}
	return f
}

// End returns the transport that answers for a replica now, nil if none does.
func (n *Network) End(replica int) *Transport {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ends[replica]
}

// Attach makes t the current transport of its replica.
func (n *Network) Attach(t *Transport) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ends[t.Self] = t
}

func (n *Network) detach(t *Transport) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ends[t.Self] == t {
		delete(n.ends, t.Self)
	}
}

// ServerID names a replica for raft, as its address too.
func ServerID(replica int) raft.ServerID { return raft.ServerID("n" + strconv.Itoa(replica)) }

// ReplicaOf is the inverse of serverID; 0 for what is no replica's name.
func ReplicaOf[S ~string | ~[]byte](id S) int {
	if len(id) < 2 || id[0] != 'n' {
		return 0
	}
	n, err := strconv.Atoi(string(id[1:]))
	if err != nil {
		return 0
	}
	return n
}
