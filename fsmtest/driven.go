package fsmtest

import (
	"bytes"
	"fmt"
	"io"
	"runtime/debug"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// recordingFSM is the raft.FSM that one incarnation's raft calls. It forwards the calls to the state machine under
// test, and records the entries and the responses.
type recordingFSM struct{ *incarnation }

// wrapFSM returns the raft.FSM to pass to raft: a wrapper that implements raft.BatchingFSM and raft.ConfigurationStore
// only if the state machine under test does.
func (inc *incarnation) wrapFSM() raft.FSM {
	batching, batches := inc.machine.(raft.BatchingFSM)
	keeper, keeps := inc.machine.(raft.ConfigurationStore)
	switch {
	case batches && keeps:
		return struct {
			recordingFSM
			recordingBatchingFSM
			recordingConfigStore
		}{recordingFSM{inc}, recordingBatchingFSM{inc, batching}, recordingConfigStore{inc, keeper}}
	case batches:
		return struct {
			recordingFSM
			recordingBatchingFSM
		}{recordingFSM{inc}, recordingBatchingFSM{inc, batching}}
	case keeps:
		return struct {
			recordingFSM
			recordingConfigStore
		}{recordingFSM{inc}, recordingConfigStore{inc, keeper}}
	}
	return recordingFSM{inc}
}

// callFSM calls the function call, which must invoke the named method of the state machine; e is the entry being
// applied, or nil. It first waits for raft to begin writing the newest snapshot, and sleeps through any pending clock
// jump. A panic in call fails the run instead of crashing the process. If the run has already failed, it only returns
// errDone.
func (inc *incarnation) callFSM(method string, e *raft.Log, call func() error) (err error) {
	if inc.member.cluster.hasFailed() {
		return errDone
	}
	unwritten := inc.awaitPersist()
	inc.applyClockJump()
	inc.setBusy(true)
	defer inc.setBusy(false)
	if unwritten != nil {
		go unwritten.releaseIfBlocking()
	}
	defer func() {
		if p := recover(); p != nil {
			if _, large := p.(image.TooLarge); large {
				panic(p)
			}
			err = fmt.Errorf("panic: %v", p)
			inc.member.cluster.recordFailure(inc, method, e, err, callers(debug.Stack()))
		}
	}()
	return call()
}

// Apply implements raft.FSM.
func (d recordingFSM) Apply(e *raft.Log) (answer any) {
	d.recordEntries(e)
	_ = d.callFSM("Apply", e, func() error { // the callback never fails
		answer = d.machine.Apply(e)
		return nil
	})
	d.recordAnswer(e, answer)
	return answer
}

// Snapshot implements raft.FSM.
func (d recordingFSM) Snapshot() (taken raft.FSMSnapshot, err error) {
	err = d.callFSM("Snapshot", nil, func() (err error) {
		taken, err = d.machine.Snapshot()
		return err
	})
	if err != nil {
		return nil, err
	}
	return d.wrapSnapshot(taken), nil
}

// Restore implements raft.FSM.
func (d recordingFSM) Restore(from io.ReadCloser) error {
	err := d.callFSM("Restore", nil, func() error { return d.machine.Restore(from) })
	if err != nil {
		d.member.cluster.recordFailure(d.incarnation, "Restore", nil, err, "")
	}
	d.hitCrashPoint(plan.InRestore, 1)
	return err
}

type recordingBatchingFSM struct {
	inc     *incarnation
	machine raft.BatchingFSM
}

// ApplyBatch implements raft.BatchingFSM.
func (d recordingBatchingFSM) ApplyBatch(entries []*raft.Log) []any {
	d.inc.recordEntries(entries...)
	answers := make([]any, len(entries))
	_ = d.inc.callFSM("ApplyBatch", entries[0], func() error { // the callback never fails
		// A wrong number of results would make raft panic. The checks without a cluster report that.
		if got := d.machine.ApplyBatch(entries); len(got) == len(entries) {
			answers = got
		}
		return nil
	})
	for i, e := range entries {
		d.inc.recordAnswer(e, answers[i])
	}
	return answers
}

type recordingConfigStore struct {
	inc     *incarnation
	machine raft.ConfigurationStore
}

// StoreConfiguration implements raft.ConfigurationStore.
func (d recordingConfigStore) StoreConfiguration(index uint64, members raft.Configuration) {
	e := &raft.Log{Index: index, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)}
	d.inc.recordEntries(e)
	_ = d.inc.callFSM("StoreConfiguration", e, func() error { // the callback never fails
		d.machine.StoreConfiguration(index, members)
		return nil
	})
}

func (inc *incarnation) recordEntries(entries ...*raft.Log) {
	inc.mu.Lock()
	before := inc.applied
	inc.applied = entries[len(entries)-1].Index
	inc.mu.Unlock()
	for _, e := range entries {
		inc.member.cluster.recordCommit(inc, before, entry{index: e.Index, term: e.Term, data: bytes.Clone(e.Data), membership: e.Type == raft.LogConfiguration, appended: e.AppendedAt})
		before = e.Index
	}
}

func (inc *incarnation) recordAnswer(e *raft.Log, answer any) {
	seen := inc.member.cluster.runner.rule.Reply(answer)
	inc.mu.Lock()
	defer inc.mu.Unlock()
	inc.answers[e.Index] = seen
}
