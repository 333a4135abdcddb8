package real

import (
	"errors"
	"net/http"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/powerloss"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// CorruptOldEntry flips a bit of a log entry that is older than the replica's checkpoints.
func (s Stepper) CorruptOldEntry(replica int) {
	m := s.members[replica-1]
	s.await(m.String()+" has two checkpoints", func() bool {
		all, _ := replay.ListCheckpoints(filepath.Join(m.dir, "checkpoints"))
		return len(all) > 1 && s.isUp(m)
	})
	m.holdDown(0, false)
	store, err := logstore.Open(filepath.Join(m.dir, replay.LogFile), logstore.Bolt)
	if err != nil {
		s.t.Fatal(err)
	}
	var entry raft.Log
	for index := uint64(4); err == nil && (entry.Type != raft.LogCommand || len(entry.Data) == 0); index++ {
		err = store.GetLog(index, &entry)
	}
	if err == nil {
		entry.Data[0] ^= 1
		err = store.StoreLog(&entry)
	}
	if err := errors.Join(err, store.Close(), m.release()); err != nil {
		s.t.Error(err)
	}
}

// BlameFault records that a fault has corrupted the replica's log.
func (s Stepper) BlameFault(replica int) { s.members[replica-1].corruptLog.Store(true) }

// Status returns the HTTP status with which replica 1 answers a client that lacks the token, or TLS too.
func (s Stepper) Status(secure bool) int {
	config := node.ClientConfig{Addresses: s.caller.addresses}
	if secure {
		config.TLS = s.caller.config.TLS
	}
	c := newCaller(config, s.record)
	defer c.close()
	r, err := c.newRequest(s.t.Context(), http.MethodPost, target{1, "/v1/sessions"}, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	response, err := c.http.Do(r)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

// AwaitRounds waits until more rounds are applied, and all replicas vote.
func (s Stepper) AwaitRounds(more uint64) {
	s.AwaitRound(s.tracker.view().newest + more)
	s.await("all replicas vote", func() bool { return s.othersCanVote(s.tracker.view(), nil) })
}

// AwaitEvents waits until the history so far satisfies a condition.
func (s Stepper) AwaitEvents(what string, holds func([]history.Event) bool) {
	s.await(what, func() bool {
		time.Sleep(100 * time.Millisecond) // reading the history takes CPU time
		if s.report.Recorder().Flush() != nil {
			return false
		}
		l, err := report.Load(s.Dir)
		return err == nil && holds(l.Log.Events)
	})
}

// IgnoreSyncs sets powerloss.Model.Ignore for the following runs.
func (t *Tracer) IgnoreSyncs(ignore func(powerloss.Sync) bool) { t.model.Ignore = ignore }
