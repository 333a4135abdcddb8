package icapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/buildid"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Leader is the interface to the leading replica, through which requests are answered. Its errors say whether the call
// may have taken effect; see wire.OutcomeOf.
type Leader interface {
	// RoundTime returns the timestamp that a round would get if it were proposed now.
	RoundTime() time.Time
	// Advance makes the leader propose a round even if no message is waiting, which brings the state's time up to date.
	// It does not wait.
	Advance()
	// AwaitBootstrap waits until the cluster has its rule set.
	AwaitBootstrap(context.Context) error
	// WaitLinearizable waits until all entries that were committed before the call are applied.
	WaitLinearizable(context.Context) error

	// View and Inspect are those of fsm.Machine.
	View(context.Context, fsm.RoundNumber) (*fsm.StateView, error)
	Inspect(*fsm.Message) (refusal string, err error)
	// RunQuery runs a query on the newest state.
	RunQuery(context.Context, fsm.Query) (wire.Answer, error)
	// Precompile has the replicas compile the code that a message needs. An invalid module is a *wire.StatusError.
	Precompile(context.Context, *fsm.Message) error
	// Submit proposes a message and waits for its result. Begin waits only for its round, so the result may be pending.
	Submit(context.Context, fsm.Message) (wire.Answer, error)
	Begin(context.Context, fsm.Message) (wire.Answer, error)
}

// Service answers requests. Its zero value is ready, and it is safe for concurrent use.
type Service struct{ certifier certifier }

// Status returns the body of the status endpoint.
func Status(healthy bool) []byte {
	health := "starting"
	if healthy {
		health = "healthy"
	}
	return envelope.Marshal(struct {
		RootKey []byte `cbor:"root_key"`
		Version string `cbor:"impl_version"`
		Health  string `cbor:"replica_health_status"`
	}{certificate.RootKey(), "lockstep " + buildid.Release, health})
}

// Answer authenticates and carries out a request. It returns the CBOR body of the response, or nil for a call that was
// accepted but has no result yet. A *wire.StatusError is final. After any other error, the request may be repeated.
func (s *Service) Answer(ctx context.Context, leader Leader, r *Request) ([]byte, error) {
	x := &exchange{Request: r, leader: leader, id: r.Content.ID()}
	if err := r.Authenticate(x.id, leader.RoundTime()); err != nil {
		return nil, badRequest("%w", err)
	}
	if err := leader.AwaitBootstrap(ctx); err != nil {
		return nil, err
	}
	if r.Content.Type == envelope.Call {
		return x.call(ctx, &s.certifier)
	}
	if !r.Content.IsAnonymous() {
		if err := x.checkExpiry(ctx, leader.RoundTime()); err != nil {
			return nil, err
		}
	}
	state, err := x.current(ctx)
	if err != nil {
		return nil, err
	}
	var body []byte
	if r.Content.Type == envelope.Query {
		body, err = x.query(ctx, state)
	} else {
		body, err = x.readState(state)
	}
	return body, errors.Join(err, state.Release())
}

// exchange is one attempt to answer a request.
type exchange struct {
	*Request
	leader Leader
	id     envelope.Hash
	// known is the status of the call if the state already has its request ID, and otherwise nil. knownAt is the time
	// of that state.
	known   *fsm.RequestStatus
	knownAt int64
}

// checkExpiry refuses a request that has expired, or whose expiry is too far in the future. Agents recognize the start
// of the error text, and then adjust their clock to the cluster's.
func (x *exchange) checkExpiry(ctx context.Context, now time.Time) error {
	if x.validAt(now) {
		return nil
	}
	return badRequest("Invalid request expiry: ingress_expiry is %s, must be within %v after %s: %s",
		timeText(time.Unix(int64(x.Content.Expiry/1e9), 0)), fsm.MaxRequestLifetime, timeText(now), x.expiryCause(ctx))
}

// validAt reports whether the request's expiry is acceptable at the time now.
func (x *exchange) validAt(now time.Time) bool {
	low := uint64(max(now.UnixNano(), 0))
	return x.Content.Expiry >= low && x.Content.Expiry-low <= uint64(fsm.MaxRequestLifetime)
}

// expiryCause explains an invalid expiry. The time of rounds never goes back, so it stays ahead of clocks that were
// corrected. A request that is valid at only one of the two times is then not the client's fault. From rule set
// 5 on, that concerns only short jumps.
func (x *exchange) expiryCause(ctx context.Context) string {
	const clocksDiffer = "check the client's clock, and those of the replicas"
	state, err := x.leader.View(ctx, fsm.NewestRound)
	if err != nil {
		return clocksDiffer
	}
	clock := x.leader.RoundTime()
	rounds := time.Unix(0, state.Info().AgentTimeAt(clock.UnixNano()))
	ahead := rounds.Sub(clock).Round(time.Second)
	if state.Release() != nil || ahead <= 0 || !x.validAt(clock) && !x.validAt(rounds) {
		return clocksDiffer
	}
	return fmt.Sprintf("the cluster's time of rounds is %v ahead of the replicas' clocks, which were ahead earlier or "+
		"are behind now. It stands still until they have caught up; see cluster status", ahead)
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Limits on the age of the state that a read is served from. The state's time advances only with rounds, so it stands
// still in an idle cluster, and agents refuse certificates that are a few minutes old.
const (
	// If the state is older than freshAge, a read triggers a new round and waits up to advanceTimeout for it.
	freshAge       = time.Second
	advanceTimeout = 250 * time.Millisecond
	// A state older than staleAge is not served.
	staleAge = 2 * time.Minute
)

// current returns a view of the newest state, for a read. The caller must release it. The state includes all
// acknowledged messages. If it is older than freshAge, current first triggers a round; if it is then still older than
// staleAge, current fails.
func (x *exchange) current(ctx context.Context) (*fsm.StateView, error) {
	if err := x.leader.WaitLinearizable(ctx); err != nil {
		return nil, err
	}
	state, round, err := x.newest(ctx, freshAge)
	if state != nil || err != nil {
		return state, err
	}
	x.leader.Advance()
	wait, cancel := context.WithTimeout(ctx, advanceTimeout)
	defer cancel()
	// Wait for the next round, but ignore a timeout: a slow round must not hold up reads.
	if next, err := x.leader.View(wait, round+1); err == nil {
		if err := next.Release(); err != nil {
			return nil, wire.Refused(err)
		}
	}
	if state, _, err = x.newest(ctx, staleAge); state == nil && err == nil {
		err = wire.Refused(fmt.Errorf("no round has ended for over %v", staleAge))
	}
	return state, err
}

// newest returns a view of the newest state, which the caller must release, and its round. If a new round would move
// the agent time by more than age, forward or back, the view is nil.
func (x *exchange) newest(ctx context.Context, age time.Duration) (*fsm.StateView, fsm.RoundNumber, error) {
	state, err := x.leader.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, 0, wire.Refused(err)
	}
	info := state.Info()
	if time.Duration(info.AgentTimeAt(x.leader.RoundTime().UnixNano())-info.AgentTime).Abs() > age {
		return nil, info.Round, state.Release()
	}
	return state, info.Round, nil
}

// controls reports whether the sender is a controller of c. An anonymous request from a web page never is.
func (x *exchange) controls(c *fsm.CanisterInfo) bool {
	return !x.anonymousPage() && slices.ContainsFunc(c.Controllers, func(p []byte) bool {
		return bytes.Equal(p, x.Content.Sender)
	})
}

func (x *exchange) anonymousPage() bool { return x.fromPage && x.Content.IsAnonymous() }
