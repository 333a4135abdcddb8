package fsmtest

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// replica drives one machine as raft does, and records its responses.
type replica struct {
	runner  *runner
	variant variant
	fsm     raft.FSM
	outcome *outcome
}

// outcome holds the observable results of a machine, for comparison.
type outcome struct {
	answers       []*image.Image // the result of each entry; nil if the machine did not receive it
	cut           *image.Image   // the machine's memory after script.cut entries
	end           *image.Image   // the machine's memory after all entries
	finalSnapshot []byte         // a snapshot taken at the end
	failure       *failure       // the error or panic that ended the run early, or nil
}

// failure is an error or a panic that the raft.FSM contract does not allow.
type failure struct {
	method string // name of the method that failed
	entry  int    // index in the script; -1 if no entry was being applied
	text   string
	stack  string
}

func (rn *runner) replica(h *host, how variant, entries int) *replica {
	return &replica{runner: rn, variant: how, fsm: rn.machine(h), outcome: &outcome{answers: make([]*image.Image, entries)}}
}

// callFSM runs call, which calls the named method of the state machine for the entry at position at. It records an
// error or a panic as the replica's failure. It does nothing if the replica has already failed.
func (r *replica) callFSM(method string, at int, call func() error) {
	if r.outcome.failure != nil {
		return
	}
	defer func() {
		if p := recover(); p != nil {
			r.outcome.failure = failureOfPanic(method, at, p)
		}
	}()
	if err := call(); err != nil {
		r.outcome.failure = &failure{method: method, entry: at, text: err.Error()}
	}
}

// feed applies the entries in the range [from, to).
func (r *replica) feed(entries []entry, from, to int) {
	for from < to {
		size := 1
		if r.variant.batch > 1 {
			size = min(to-from, 1+(from*7+r.variant.batch)%r.variant.batch)
		}
		r.batch(entries[from:from+size], from)
		from += size
	}
}

// batch delivers entries that were committed together, like runFSM in hashicorp/raft's fsm.go.
func (r *replica) batch(entries []entry, at int) {
	logs := make([]*raft.Log, len(entries))
	for i, e := range entries {
		logs[i] = e.log()
		logs[i].AppendedAt = logs[i].AppendedAt.Add(r.variant.shift)
	}
	if machine, ok := r.fsm.(raft.BatchingFSM); ok && !r.variant.single {
		r.callFSM("ApplyBatch", at, func() error {
			answers := machine.ApplyBatch(logs)
			if len(answers) != len(logs) {
				return fmt.Errorf("%d entries were answered with %d results: raft panics at that", len(logs), len(answers))
			}
			for i, answer := range answers {
				r.recordAnswer(at+i, answer)
			}
			return nil
		})
	} else {
		for i, l := range logs {
			r.apply(l, at+i)
		}
	}
	r.afterBatch(entries, logs, at)
}

func (r *replica) apply(l *raft.Log, at int) {
	if l.Type == raft.LogCommand {
		r.callFSM("Apply", at, func() error {
			r.recordAnswer(at, r.fsm.Apply(l))
			return nil
		})
	} else if machine, ok := r.fsm.(raft.ConfigurationStore); ok {
		r.callFSM("StoreConfiguration", at, func() error {
			machine.StoreConfiguration(l.Index, raft.DecodeConfiguration(l.Data))
			return nil
		})
	}
}

func (r *replica) recordAnswer(at int, answer any) {
	r.outcome.answers[at] = r.runner.rule.Reply(answer)
}

// afterBatch runs after a batch was applied. It records a failure if the machine modified the entries' data. Depending
// on the variant, it then overwrites that data, or sleeps.
func (r *replica) afterBatch(entries []entry, logs []*raft.Log, at int) {
	for i, l := range logs {
		if !bytes.Equal(l.Data, entries[i].data) {
			r.callFSM("Apply", at+i, func() error {
				return fmt.Errorf("the machine changed Log.Data; raft sends the same bytes to followers")
			})
		}
		if r.variant.reuse {
			for j := range l.Data {
				l.Data[j] = '#'
			}
		}
	}
	if r.variant.sleep > 0 {
		time.Sleep(r.variant.sleep)
	}
}

// canSnapshot reports whether a snapshot should succeed after the given entries have been applied. It returns false
// only if they include no command and the state machine refuses snapshots until its first command. Such a refusal is
// allowed, since raft tries again later.
func (rn *runner) canSnapshot(applied []entry) bool {
	return !rn.refusesEmptySnapshot || script{entries: applied}.commands() > 0
}

// save takes a snapshot and writes it at once. Even an empty one is not nil, which stands for none.
func (r *replica) save() []byte {
	s := &sink{data: []byte{}, capacity: -1}
	r.snapshot(func(snapshot raft.FSMSnapshot) error { return persist(snapshot, s) })
	return s.data
}

// snapshot takes a snapshot, passes it to use, and releases it.
func (r *replica) snapshot(use func(raft.FSMSnapshot) error) {
	var taken raft.FSMSnapshot
	r.callFSM("Snapshot", -1, func() (err error) {
		taken, err = r.fsm.Snapshot()
		if err == nil && taken == nil {
			return errors.New("it returned neither a snapshot nor an error")
		}
		return err
	})
	r.callFSM("Persist", -1, func() error { return use(taken) })
	if taken != nil {
		r.callFSM("Release", -1, func() error { taken.Release(); return nil })
	}
}

// restore calls Restore with a snapshot, and closes the snapshot as soon as Restore returns.
func (r *replica) restore(saved []byte) {
	from := &source{left: saved, maxRead: len(saved)}
	if r.variant.smallReads {
		from.maxRead = 1
	}
	r.callFSM("Restore", -1, func() error {
		if err := r.fsm.Restore(from); err != nil {
			return err
		}
		if len(saved) > 0 && len(from.left) == len(saved) {
			return errors.New("it returned before it had read anything; raft closes the snapshot then")
		}
		return nil
	})
	_ = from.Close()
}
