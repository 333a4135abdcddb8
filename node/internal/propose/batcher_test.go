package propose

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// fakeRaft accepts rounds and completes each when the test says so.
type fakeRaft struct{ proposed chan *fakeRound }

type fakeRound struct {
	round  *fsm.Round
	answer chan any // an error, or the response
	index  uint64
	result any
}

func (f *fakeRaft) Apply(cmd []byte, _ time.Duration) raft.ApplyFuture {
	round, err := fsm.DecodeRound(cmd)
	if err != nil {
		panic(err)
	}
	r := &fakeRound{round: round, answer: make(chan any, 1)}
	f.proposed <- r
	return r
}

func (r *fakeRound) Error() error {
	switch a := (<-r.answer).(type) {
	case error:
		return a
	default:
		r.result = a
		return nil
	}
}

func (r *fakeRound) Response() any { return r.result }

func (r *fakeRound) Index() uint64 { return r.index }

// applied answers every message with its own argument.
func (r *fakeRound) applied(number fsm.RoundNumber) {
	out := &fsm.RoundResult{Round: number, Index: uint64(number)}
	for _, m := range r.round.Messages {
		out.Results = append(out.Results, fsm.Result{Status: fsm.StatusReplied, Reply: m.Arg, Round: number})
	}
	r.answer <- out
}

func testBatcher(t *testing.T, change func(*Config, *Hooks)) (*Batcher, *fakeRaft) {
	t.Helper()
	cfg := roomyConfig
	cfg.RoundMessages, cfg.RoundsInFlight, cfg.QueueMessages = 3, 2, 8
	hooks := Hooks{Attest: func() fsm.Attestation { return fsm.Attestation{Round: 7} }}
	if change != nil {
		change(&cfg, &hooks)
	}
	r := &fakeRaft{proposed: make(chan *fakeRound, 16)}
	b := NewBatcher(cfg, r, telemetry.NewMetrics("n1", slog.New(slog.DiscardHandler)), hooks)
	b.Start()
	t.Cleanup(func() {
		if err := b.Close(context.Background(), wire.ErrStopping); err != nil {
			t.Error(err)
		}
	})
	return b, r
}

func message(arg string) fsm.Message {
	return fsm.Message{Kind: fsm.KindUpdate, Canister: "c", Method: "m", Arg: []byte(arg)}
}

// queued waits until n messages wait.
func queued(b *Batcher, n int) {
	for {
		b.mu.Lock()
		waiting := b.waiting
		b.mu.Unlock()
		if waiting == n {
			return
		}
		time.Sleep(100 * time.Microsecond)
	}
}

func TestBatcherRounds(t *testing.T) {
	b, r := testBatcher(t, nil)
	var callers sync.WaitGroup
	send := func(arg string) {
		callers.Go(func() {
			a, err := b.Submit(context.Background(), message(arg))
			if err != nil || string(a.Reply) != arg {
				t.Errorf("%s got %q, %v", arg, a.Reply, err)
			}
		})
	}
	send("a") // leaves alone and at once
	first := <-r.proposed
	send("b")
	second := <-r.proposed
	if len(first.round.Messages) != 1 || len(second.round.Messages) != 1 || first.round.Attested.Round != 7 ||
		first.round.Time == 0 {
		t.Fatalf("rounds %+v %+v", first.round, second.round)
	}
	for i := range 4 { // two rounds are in flight: these wait
		send(fmt.Sprint(i))
	}
	queued(b, 4)
	second.applied(2)
	third := <-r.proposed
	if n := len(third.round.Messages); n != 3 {
		t.Fatalf("a round takes what waits up to the limit: %d messages, want 3", n)
	}
	first.applied(1)
	fourth := <-r.proposed
	third.applied(3)
	fourth.applied(4)
	callers.Wait()
}

func TestBatcherByteLimit(t *testing.T) {
	b, r := testBatcher(t, func(cfg *Config, _ *Hooks) { cfg.RoundsInFlight, cfg.RoundBytes = 1, 500 })
	var callers sync.WaitGroup
	send := func(size int) {
		callers.Go(func() {
			if _, err := b.Submit(context.Background(), message(string(make([]byte, size)))); err != nil {
				t.Error(err)
			}
		})
	}
	send(1)
	round := <-r.proposed
	for i, size := range []int{1000, 150, 150, 150} {
		// One too large for any round, then two that fit and one that does not.
		send(size)
		queued(b, i+1)
	}
	for number, want := range []int{1, 1, 2, 1} {
		if n := len(round.round.Messages); n != want {
			t.Errorf("round %d has %d messages, want %d", number, n, want)
		}
		round.applied(fsm.RoundNumber(number + 1))
		if number < 3 {
			round = <-r.proposed
		}
	}
	callers.Wait()
}

func TestBatcherOutcomes(t *testing.T) {
	storage := &raftguard.StorageError{Op: "write", Err: nodetest.ErrBroken}
	for _, tc := range []struct {
		answer any
		want   wire.Outcome
		is     error
	}{
		{raft.ErrNotLeader, wire.OutcomeRefused, wire.ErrNotLeader},
		{raft.ErrEnqueueTimeout, wire.OutcomeRefused, wire.ErrBusy},
		{raft.ErrLeadershipTransferInProgress, wire.OutcomeRefused, wire.ErrNotLeader},
		{raft.ErrLeadershipLost, wire.OutcomeUnknown, nil},
		{raft.ErrRaftShutdown, wire.OutcomeUnknown, nil},
		{storage, wire.OutcomeUnknown, nodetest.ErrBroken},
	} {
		b, r := testBatcher(t, nil)
		done := make(chan error, 1)
		go func() {
			_, err := b.Submit(context.Background(), message("a"))
			done <- err
		}()
		(<-r.proposed).answer <- tc.answer
		err := <-done
		if wire.OutcomeOf(err) != tc.want || tc.is != nil && !errors.Is(err, tc.is) {
			t.Errorf("%v became %v (%s), want %s", tc.answer, err, wire.OutcomeOf(err), tc.want)
		}
	}
}

// An error of the state machine arrives as raft's response, not as raft's error.
func TestBatcherStoppedMachine(t *testing.T) {
	err := classifyResponse(t, &stoppedFuture{response: nodetest.ErrBroken})
	if wire.OutcomeOf(err) != wire.OutcomeUnknown || !errors.Is(err, nodetest.ErrBroken) {
		t.Errorf("%v (%s)", err, wire.OutcomeOf(err))
	}
}

type stoppedFuture struct{ response any }

func (f *stoppedFuture) Error() error { return nil }

func (f *stoppedFuture) Response() any { return f.response }

func (f *stoppedFuture) Index() uint64 { return 1 }

func classifyResponse(t *testing.T, f raft.ApplyFuture) error {
	t.Helper()
	_, err := awaitRound(f)
	return err
}

func TestBatcherGivingUp(t *testing.T) {
	b, r := testBatcher(t, func(cfg *Config, _ *Hooks) { cfg.RoundsInFlight = 1 })
	ctx, cancel := context.WithCancel(context.Background())
	inFlight, waiting := make(chan error, 1), make(chan error, 1)
	go func() {
		_, err := b.Submit(ctx, message("in flight"))
		inFlight <- err
	}()
	round := <-r.proposed
	go func() {
		_, err := b.Submit(ctx, message("waiting"))
		waiting <- err
	}()
	queued(b, 1)
	cancel()
	if err := <-inFlight; wire.OutcomeOf(err) != wire.OutcomeUnknown || !errors.Is(err, context.Canceled) {
		t.Errorf("in flight: %v (%s), want unknown", err, wire.OutcomeOf(err))
	}
	if err := <-waiting; wire.OutcomeOf(err) != wire.OutcomeRefused || !errors.Is(err, context.Canceled) {
		t.Errorf("waiting: %v (%s), want refused", err, wire.OutcomeOf(err))
	}
	round.applied(1)
	if err := b.Close(context.Background(), wire.ErrStopping); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Submit(context.Background(), message("late")); wire.OutcomeOf(err) != wire.OutcomeRefused ||
		!errors.Is(err, wire.ErrStopping) {
		t.Errorf("after close: %v", err)
	}
	select {
	case r := <-r.proposed:
		t.Errorf("a message that was given up left in a round: %+v", r.round)
	default:
	}
}

// A follower sleeps until a message arrives. A leader also wakes when a timer is due, and periodically.
func TestOnlyALeaderLooksForWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leads := make(chan bool)
		var looked, until atomic.Int64
		cfg := roomyConfig
		b := NewBatcher(cfg, &fakeRaft{}, telemetry.NewMetrics("n1", slog.New(slog.DiscardHandler)),
			Hooks{Work: func() time.Duration { looked.Add(1); return time.Duration(until.Load()) }, Leads: leads})
		b.Start()
		for _, is := range []struct {
			leader      bool
			until       time.Duration
			least, most int
		}{{false, time.Hour, 0, 1}, {true, time.Hour, 9, 10}, {true, 30 * time.Millisecond, 33, 34},
			{false, time.Millisecond, 0, 1}} {
			until.Store(int64(is.until))
			before := looked.Load()
			leads <- is.leader
			time.Sleep(time.Second - RetryInterval/2)
			synctest.Wait()
			if n := int(looked.Load() - before); n < is.least || n > is.most {
				t.Errorf("leader %v: looked %d times in a second", is.leader, n)
			}
		}
		if err := b.Close(t.Context(), wire.ErrStopping); err != nil {
			t.Error(err)
		}
	})
}

// roomyConfig has limits that no test reaches.
var roomyConfig = Config{
	RoundMessages: 4096, RoundBytes: 1 << 20, RoundsInFlight: 1,
	QueueMessages: 16384, QueueBytes: 128 << 20, RequestTimeout: 30 * time.Second,
}

// A new leader's first message is proposed alone, and applied before anything else is proposed.
func TestTheFirstMessageOfALeader(t *testing.T) {
	cfg := roomyConfig
	r, leads, say := &fakeRaft{proposed: make(chan *fakeRound, 16)}, make(chan bool), make(chan string)
	first := func(ctx context.Context) (fsm.Message, bool) {
		select {
		case text := <-say:
			return message(text), text != ""
		case <-ctx.Done():
			return fsm.Message{}, false
		}
	}
	b := NewBatcher(cfg, r, telemetry.NewMetrics("n1", slog.New(slog.DiscardHandler)),
		Hooks{Attest: func() fsm.Attestation { return fsm.Attestation{} }, Leads: leads, First: first})
	b.Start()
	for _, first := range []string{"first", ""} {
		leads <- true
		done := make(chan error)
		go func() {
			_, err := b.Submit(context.Background(), message("other"))
			done <- err
		}()
		queued(b, 1)
		want := []string{"other"}
		if first != "" {
			want = []string{first, "other"}
		}
		say <- first
		for i, want := range want {
			round := <-r.proposed
			if got := round.round.Messages; len(got) != 1 || string(got[0].Arg) != want {
				t.Errorf("round %d: %+v, want %s", i, got, want)
			}
			round.applied(fsm.RoundNumber(i + 1))
			if want == first {
				say <- "" // it is asked again, before others have their turn
			}
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	leads <- true // which ends with the batcher
	if err := b.Close(t.Context(), wire.ErrStopping); err != nil {
		t.Error(err)
	}
}

// With pending work and no waiting messages, one empty round is in flight at a time. A pending message gets its result
// when it completes.
func TestBatcherDrivesWork(t *testing.T) {
	var work atomic.Bool
	b, r := testBatcher(t, func(_ *Config, hooks *Hooks) {
		hooks.Work = while(&work)
		hooks.Await = func(_ context.Context, ref fsm.Ref) (fsm.Answer, error) {
			return fsm.Answer{Status: fsm.StatusReplied, Reply: []byte(ref.String()), Index: 9}, nil
		}
	})
	work.Store(true)
	for number := range fsm.RoundNumber(3) {
		round := <-r.proposed
		if len(round.round.Messages) != 0 || len(r.proposed) != 0 {
			t.Fatalf("%d messages, %d more rounds", len(round.round.Messages), len(r.proposed))
		}
		work.Store(number < 2)
		round.applied(number)
	}
	answered := make(chan wire.Answer, 1)
	go func() {
		a, _ := b.Submit(context.Background(), message("x"))
		answered <- a
	}()
	round := <-r.proposed
	ref := fsm.Ref{Round: 4}
	round.answer <- &fsm.RoundResult{Round: 4, Results: []fsm.Result{{Status: fsm.StatusPending, Ref: ref, Round: 4}}}
	if a := <-answered; string(a.Reply) != ref.String() || a.Index != 9 {
		t.Errorf("answer %+v", a)
	}
}

// If raft refuses an empty round, as during a leadership transfer, it is not retried at once. Otherwise the batcher
// would spin.
func TestBatcherRefusedWorkWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var work atomic.Bool
		var refused atomic.Int64
		b, r := testBatcher(t, func(_ *Config, hooks *Hooks) { hooks.Work = while(&work) })
		synctest.Wait() // the batcher has found no work at its start
		work.Store(true)
		const looks = 10
		go func() {
			for round := range r.proposed {
				if refused.Add(1) > 2*looks {
					work.Store(false) // time would stand still forever
				}
				round.answer <- raft.ErrLeadershipTransferInProgress
			}
		}()
		time.Sleep(looks*RetryInterval + RetryInterval/2)
		synctest.Wait()
		if n := refused.Load(); n != looks {
			t.Errorf("%d rounds were proposed in %d looks", n, looks)
		}
		work.Store(false)
		if err := b.Close(context.Background(), wire.ErrStopping); err != nil {
			t.Error(err)
		}
		close(r.proposed)
	})
}

// while reports pending work as long as a flag is set.
func while(work *atomic.Bool) func() time.Duration {
	return func() time.Duration {
		if work.Load() {
			return 0
		}
		return PollInterval
	}
}
