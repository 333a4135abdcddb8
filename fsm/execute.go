package fsm

import (
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// execute runs the work planned so far in this round, and collects its results. Each canister's messages run in log
// order; different canisters run concurrently.
func (w *roundWork) execute() error {
	ids := w.ids()
	var busy []*turn
	for _, id := range ids {
		if t := w.turns[id]; t.busy() {
			busy = append(busy, t)
		}
	}
	if err := forEachConcurrently(w.machine.cfg.Workers, busy, (*turn).run); err != nil {
		return err
	}

	// Turns end in any order. Their effects on the shared state are applied here, in the same order on every replica.
	for _, id := range ids {
		w.collect(w.turns[id])
	}
	return nil
}

// readBack runs at the end of a round. For each canister that had a turn, it reads the new state from the Wasm
// instance, hashes it, and stores the updated record in w.next.
func (w *roundWork) readBack() error {
	var records []*canisterRecord
	for _, id := range w.ids() {
		record := w.turns[id].record
		record.State = record.live.State()
		records = append(records, &record)
	}

	w.machine.cfg.Trace.Hashing(true)
	err := forEachConcurrently(w.machine.cfg.Workers, records, func(r *canisterRecord) error {
		r.hash = hashCanister(r, w.machine.pages)
		return nil
	})
	w.machine.cfg.Trace.Hashing(false)

	w.next.putCanisters(records)
	return err
}

// forEachConcurrently calls do for each item, on at most workers goroutines, and returns the first error. A
// *pagetrie.Unreadable panic, caused by a corrupt checkpoint, is returned as an error. With one item or one worker, it
// starts no goroutine.
func forEachConcurrently[T any](workers int, items []T, do func(T) error) error {
	if workers == 1 || len(items) == 1 {
		for _, item := range items {
			if err := catchUnreadable(do, item); err != nil {
				return err
			}
		}
		return nil
	}

	var group errgroup.Group
	group.SetLimit(workers)
	for _, item := range items {
		group.Go(func() error { return catchUnreadable(do, item) })
	}
	return group.Wait()
}

func catchUnreadable[T any](do func(T) error, item T) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	return do(item)
}

// resultOf turns a canister's outcome into the message's result.
func resultOf(o canister.Outcome, round RoundNumber) Result {
	result := Result{Reply: o.Reply, RejectCode: o.RejectCode, Text: o.Text, Fuel: o.Fuel, Round: round, Ahead: o.Ahead}
	switch o.Status {
	case canister.Replied:
		result.Status = StatusReplied
	case canister.Rejected:
		result.Status = StatusRejected
	case canister.NoReply:
		result.Status = StatusNoReply
	case canister.Trapped:
		result.Status = StatusTrapped
	case canister.OutOfFuel:
		result.Status = StatusOutOfFuel
	case canister.MethodNotFound:
		result.Status = StatusRefused
	default:
		panic(fmt.Sprintf("fsm: canister outcome has unknown status %d", o.Status))
	}
	return result
}
