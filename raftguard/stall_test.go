package raftguard

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// slowLog takes a minute for a write.
type slowLog struct{ raft.LogStore }

func (slowLog) StoreLogs([]*raft.Log) error {
	time.Sleep(time.Minute)
	return nil
}

// TestALeaderWhoseDiskHangsFallsSilent: neither heartbeats nor entries are sent while a write takes too long, and both
// resume when it ends.
func TestALeaderWhoseDiskHangsFallsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		log := &guardedLog{under: slowLog{}, fence: NewFence()}
		log.stall.logger = slog.New(slog.NewTextHandler(&logged, nil))
		log.stall.limit.Store(int64(3 * time.Second))
		leader := &transport{stall: &log.stall}
		line := &drainedPipeline{stall: &log.stall}
		silent := func() bool {
			_, err := line.AppendEntries(&raft.AppendEntriesRequest{}, nil)
			return errors.Is(err, errStalled) && errors.Is(leader.AppendEntries("n2", "n2", &raft.AppendEntriesRequest{}, nil), errStalled)
		}
		go func() { _ = log.StoreLog(&raft.Log{Index: 1}) }()
		time.Sleep(2 * time.Second)
		if err := log.stall.err(); err != nil {
			t.Errorf("after 2 s: %v", err)
		}
		time.Sleep(2 * time.Second)
		for range 2 { // it is reported once
			if !silent() {
				t.Error("it says that it leads after 4 s")
			}
		}
		time.Sleep(time.Minute)
		if err := log.stall.err(); err != nil {
			t.Errorf("after the write: %v", err)
		}
		if n := strings.Count(logged.String(), "the disk hangs"); n != 1 {
			t.Errorf("the log tells it %d times", n)
		}
	})
}

// A test cannot set the wall clock, but time.Since ignores it for any time with a monotonic reading.
func TestStallUsesTheMonotonicClock(t *testing.T) {
	var s stallDetector
	defer s.beginWrite()()
	if began := s.began.Load().String(); !strings.Contains(began, " m=") {
		t.Errorf("the start of the write, %s, has no monotonic reading", began)
	}
}
