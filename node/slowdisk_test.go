package node

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// The other replicas hide a follower whose log writes do not return, so only the follower can name its disk.
func TestHungDiskIsNamed(t *testing.T) {
	recovered := make(chan struct{})
	faulty, wrap := wrapLogs(func([]*raft.Log) error {
		select {
		case <-recovered:
		case <-t.Context().Done():
		}
		return nil
	})
	c, client := startCounting(t, 3, 0, wrap)
	victim := c.nodes[c.follower()]
	wantMetric := func(line string) {
		c.eventually(line, func() bool {
			r, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, "http://"+victim.HTTPAddr()+"/metrics", nil)
			_, text, _ := wire.Exchange(c.http, r)
			return strings.Contains(string(text), strings.Replace(line, "ID", victim.cfg.ID, 1))
		})
	}
	faulty[victim.cfg.ID].armed.Store(true)
	c.add(client, "counter", 1)
	wantMetric(`lockstep_disk_slow{node="ID"} 1`)
	if got := victim.Status().DiskWarning; !strings.HasPrefix(got, "the disk hangs") {
		t.Errorf("the status has the warning %q", got)
	}
	if !strings.Contains(c.log.String(), "the disk hangs: a log write has not returned") {
		t.Error("the log does not name the disk")
	}
	close(recovered)
	c.agree()
	wantMetric(`lockstep_disk_slow{node="ID"} 0`)
}

// lockedCheckpoints is a store whose List waits for a sync.
type lockedCheckpoints struct {
	Checkpoints
	sync time.Duration
}

func (s *lockedCheckpoints) List() ([]*raft.SnapshotMeta, error) {
	time.Sleep(s.sync)
	return []*raft.SnapshotMeta{{Index: 7}}, nil
}

func TestStatusDoesNotWaitForAHungCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger, store := slog.New(slog.DiscardHandler), &lockedCheckpoints{}
		metrics := telemetry.NewMetrics("n1", logger)
		disk := telemetry.NewDiskMonitor(logger, metrics)
		c := &checkpointer{machine: &fsmWrapper{}, store: store, metrics: metrics, disk: disk}
		c.status()
		store.sync = time.Hour
		log := &faultyLog{LogStore: raft.NewInmemStore(), alter: func([]*raft.Log) error {
			time.Sleep(store.sync)
			return nil
		}}
		log.armed.Store(true)
		go func() { _ = disk.WrapLog(log).StoreLog(&raft.Log{}) }()
		time.Sleep(time.Minute)
		began := time.Now()
		if s := c.status(); s.Index != 7 || time.Since(began) > 0 {
			t.Errorf("the status is %+v, after %v", s, time.Since(began))
		}
		time.Sleep(store.sync)
	})
}
