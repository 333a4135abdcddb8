package propose

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Any failure to confirm leadership refuses the query, which has had no effect.
func TestReaderRefuses(t *testing.T) {
	for given, want := range map[error]error{nil: nil, raft.ErrNotLeader: wire.ErrNotLeader,
		raft.ErrLeadershipLost:               wire.ErrNotLeader,
		raft.ErrLeadershipTransferInProgress: wire.ErrNotLeader, nodetest.ErrBroken: nodetest.ErrBroken} {
		r := NewReader(func(context.Context) (uint64, error) { return 4, given }, time.Second)
		r.Start()
		got, err := r.Begin().Wait(t.Context())
		if !errors.Is(err, want) || err == nil && got != 4 || err != nil && wire.OutcomeOf(err) != wire.OutcomeRefused {
			t.Errorf("%v: %d, %v", given, got, err)
		}
		if err := r.Close(t.Context(), wire.ErrStopping); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Begin().Wait(t.Context()); !errors.Is(err, wire.ErrStopping) {
			t.Errorf("after close: %v", err)
		}
	}
}

// Closing a reader abandons the leadership confirmation in progress.
func TestReaderEndsItsProof(t *testing.T) {
	begun := make(chan struct{})
	r := NewReader(func(ctx context.Context) (uint64, error) {
		close(begun)
		<-ctx.Done()
		return 0, ctx.Err()
	}, time.Hour)
	r.Start()
	refusal := make(chan error, 1)
	go func() {
		_, err := r.Begin().Wait(context.Background())
		refusal <- err
	}()
	<-begun
	if err := r.Close(t.Context(), wire.ErrStopping); err != nil {
		t.Fatal(err)
	}
	if err := <-refusal; !errors.Is(err, wire.ErrStopping) {
		t.Error(err)
	}
}

// A confirmation that has begun may have read a commit index from before a query's arrival, so the query waits for the
// next. All queries that arrive meanwhile share that one.
func TestLateQueryGetsNextConfirmation(t *testing.T) {
	begun, indexes := make(chan struct{}), make(chan uint64)
	r := NewReader(func(context.Context) (uint64, error) {
		begun <- struct{}{}
		return <-indexes, nil
	}, time.Hour)
	r.Start()
	reads := []*ReadIndex{r.Begin()}
	<-begun
	reads = append(reads, r.Begin(), r.Begin())
	indexes <- 1
	if reads[0] == reads[1] {
		t.Fatal("a query has joined a confirmation in progress")
	}
	<-begun
	indexes <- 2
	for i, want := range []uint64{1, 2, 2} {
		if got, err := reads[i].Wait(t.Context()); got != want || err != nil {
			t.Errorf("query %d: index %d, %v, want %d", i, got, err, want)
		}
	}
	if err := r.Close(t.Context(), wire.ErrStopping); err != nil {
		t.Fatal(err)
	}
}

func TestCloseRefusesWaitingQueries(t *testing.T) {
	r := NewReader(nil, time.Hour)
	read := r.Begin()
	for range 2 {
		if err := r.Close(t.Context(), wire.ErrStopping); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := read.Wait(t.Context()); !errors.Is(err, wire.ErrStopping) {
		t.Error(err)
	}
}
