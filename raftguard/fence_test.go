package raftguard

import (
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

// Behind the fence nothing reaches the state machine, whichever of raft's interfaces it has.
func TestFence(t *testing.T) {
	type plain struct{ raft.FSM } // any use of the machines would panic
	type batching struct{ raft.BatchingFSM }
	type keeping struct{ raft.ConfigurationStore }
	type both struct {
		raft.FSM
		batches
		configurations
	}
	fence := NewFence()
	fence.Stop(io.ErrUnexpectedEOF)
	fence.Stop(io.EOF)
	if <-fence.Stopped(); fence.Err() != io.ErrUnexpectedEOF {
		t.Errorf("ended by %v", fence.Err())
	}
	for _, c := range []struct {
		machine        raft.FSM
		batches, keeps bool
	}{{plain{}, false, false}, {batching{}, true, false}, {keeping{}, false, true}, {both{}, true, true}} {
		f := newFencedFSM(c.machine, fence)
		if err, ok := f.Apply(&raft.Log{}).(error); !ok || !errors.Is(err, errFenced) {
			t.Errorf("Apply: %v", err)
		}
		if _, err := f.Snapshot(); !errors.Is(err, errFenced) {
			t.Errorf("Snapshot: %v", err)
		}
		if err := f.Restore(io.NopCloser(nil)); !errors.Is(err, errFenced) {
			t.Errorf("Restore: %v", err)
		}
		b, is := f.(raft.BatchingFSM)
		if is != c.batches {
			t.Errorf("%T takes batches: %v", c.machine, is)
		} else if is {
			if answers := b.ApplyBatch(make([]*raft.Log, 2)); len(answers) != 2 || answers[1] != error(errFenced) {
				t.Errorf("ApplyBatch: %v", answers)
			}
		}
		k, is := f.(raft.ConfigurationStore)
		if is != c.keeps {
			t.Errorf("%T keeps configurations: %v", c.machine, is)
		} else if is {
			k.StoreConfiguration(1, raft.Configuration{})
		}
	}
}

type batches struct{}

func (batches) ApplyBatch([]*raft.Log) []any { panic("behind the fence") }

type configurations struct{}

func (configurations) StoreConfiguration(uint64, raft.Configuration) { panic("behind the fence") }

// Connections that are established after the replica has stopped are closed at once.
func TestFenceCutsWhatComesLater(t *testing.T) {
	fence, cut := NewFence(), 0
	fence.onStop(func() { cut++ })
	if cut != 0 {
		t.Fatal("cut before the end")
	}
	fence.Stop(io.EOF)
	fence.onStop(func() { cut++ })
	if cut != 2 {
		t.Errorf("cut %d times, want 2", cut)
	}
}
