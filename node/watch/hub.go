package watch

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// MaxAge is how old the time may be for which a linearizable answer of a Go package holds. The state's time advances
// only with rounds, so in an idle cluster a lease would otherwise never expire.
const MaxAge = 250 * time.Millisecond

// ErrBehind ends a poll with Settle whose wait is over before its query has had its run.
var ErrBehind = errors.New("the query has not run on the newest state yet")

var (
	errDeposed = errors.New("this node has stopped leading; try again")
	errClosed  = errors.New("this node is stopping; try again")
)

// Source is the replica behind a Hub. Its methods are called concurrently. Only Query and WaitIndex may block.
type Source interface {
	// Query, Head and WaitIndex are those of fsm.Machine.
	Query(fsm.Query) (fsm.QueryResult, error)
	Head(canister string) fsm.Head
	WaitIndex(ctx context.Context, index uint64) error
	// RoundTime returns the time that a new round would get, and Advance asks for one.
	RoundTime() time.Time
	Advance()
	IsLeader() bool
	// Entropy returns fresh entropy.
	Entropy() fsm.Entropy
}

// Poll is one request of a watch.
type Poll struct {
	// Query needs only the canister, the method and the argument.
	Query fsm.Query
	// Seen is the token of the answer that the client has, or "".
	Seen string
	// Wait bounds the wait for another answer.
	Wait time.Duration
	// Deadline is the latest end of the pacing of a first answer, which ignores Wait. It may be zero.
	Deadline time.Time
	// Settle may be nil. Once it is closed, the poll ends as soon as its query needs no further run. A cancelled poll
	// would never see a slow query's answer while updates go on, since the next one asks for a newer state.
	Settle <-chan struct{}
	// Observer may be nil. Title is for its reports: the program and the method, as the client has spelled them.
	Observer Observer
	Title    string
}

// Observer lets a test judge a hub.
type Observer interface {
	// Begin is called before the hub sees a poll, and end with its outcome before the client does.
	Begin(Source, Poll) (end func(Answer, error))
}

// Answer is the outcome of a poll. If Token is Poll.Seen, it has no result.
type Answer struct {
	fsm.QueryResult
	Token string
}

// AnswerOf adds the token to a query's result.
func AnswerOf(r fsm.QueryResult) Answer {
	h := sha256.New()
	fmt.Fprintf(h, "%d %d %s", r.Status, len(r.Text), r.Text)
	h.Write(r.Reply)
	return Answer{QueryResult: r, Token: base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:16])}
}

// Hub holds the watches of one replica. It is safe for concurrent use.
type Hub struct {
	source Source
	// ownRuns is a semaphore for the queries that polls run themselves.
	ownRuns chan struct{}

	// mu guards the fields below, the table and its entries.
	mu       sync.Mutex
	isClosed bool
	// table is nil without entries. It is atomic so that an update need not lock mu then.
	table atomic.Pointer[table]
}

// New returns a hub without watches.
func New(s Source) *Hub {
	return &Hub{source: s, ownRuns: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}
}

// Close makes all polls fail, now and later. It does not wait for a query that is running.
func (h *Hub) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isClosed = true
	if t := h.table.Load(); t != nil {
		t.end(errClosed)
	}
}

// await is Await for the entry of the given owner, or for the shared one if that is "". Its tokens name no owner.
func (h *Hub) await(ctx context.Context, p Poll, owner string) (a Answer, err error) {
	if p.Observer != nil {
		end := p.Observer.Begin(h.source, p)
		defer func() { end(a, err) }()
	}

	w, err := h.join(p, owner)
	if err != nil {
		return Answer{}, err
	}
	defer w.leave()
	return w.await(ctx)
}

func (h *Hub) join(p Poll, owner string) (*waiter, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isClosed {
		return nil, errClosed
	}
	if h.table.Load() == nil {
		h.table.Store(startTable(h))
	}
	return newWaiter(h.table.Load(), p, owner), nil
}
