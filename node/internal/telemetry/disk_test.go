package telemetry

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
)

// slowStore takes delay for each write.
type slowStore struct {
	*raft.InmemStore
	delay time.Duration
}

func (s slowStore) write() error                   { time.Sleep(s.delay); return nil }
func (s slowStore) StoreLogs([]*raft.Log) error    { return s.write() }
func (s slowStore) DeleteRange(_, _ uint64) error  { return s.write() }
func (s slowStore) Set(_, _ []byte) error          { return s.write() }
func (s slowStore) SetUint64([]byte, uint64) error { return s.write() }

func newTestMonitor() (*DiskMonitor, *nodetest.Log) {
	log := &nodetest.Log{}
	logger := slog.New(slog.NewTextHandler(log, nil))
	return NewDiskMonitor(logger, NewMetrics("n1", logger)), log
}

func TestDiskMonitor_Slow(t *testing.T) {
	const fast, slow = 300 * time.Millisecond, time.Second
	type writes = []time.Duration
	for name, test := range map[string]struct {
		writes          writes
		bytes           int
		idle            time.Duration
		warning, logged string
	}{
		"a few slow writes":  {writes: writes{slow, slow, fast, fast, fast, slow, slow}},
		"large writes":       {writes: writes{slow, slow, slow}, bytes: 8 << 20},
		"mostly slow writes": {writes: writes{slow, fast, slow, fast, slow}, warning: "about 1s", logged: "is slow"},
		"two fast writes":    {writes: writes{slow, slow, slow, fast, fast}, warning: "about 1s", logged: "is slow"},
		"recovery":           {writes: writes{slow, slow, slow, fast, fast, fast}, logged: "fast again"},
		"idle":               {writes: writes{slow, slow, slow}, idle: time.Minute, logged: "has expired"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, log := newTestMonitor()
			for _, delay := range test.writes {
				_ = d.WrapLog(slowStore{delay: delay}).StoreLog(&raft.Log{Data: make([]byte, test.bytes)})
			}
			time.Sleep(test.idle)
			if got := d.Warning(); !strings.Contains(got, test.warning) || test.warning == "" && got != "" {
				t.Errorf("%s: the warning is %q, want %q", name, got, test.warning)
			}
			got := log.String()
			if test.logged == "" && got != "" || test.logged != "" && strings.Count(got, test.logged) != 1 {
				t.Errorf("%s: the log has %q, want %q once", name, got, test.logged)
			}
		})
	}
}

// A disk that recovered while it was idle is not blamed for its earlier writes.
func TestDiskMonitor_FastAfterIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := newTestMonitor()
		for range slowWindow {
			_ = d.WrapLog(slowStore{delay: time.Second}).StoreLog(&raft.Log{})
		}
		time.Sleep(slowExpiry)
		_ = d.WrapLog(slowStore{}).StoreLog(&raft.Log{})
		if got := d.Warning(); got != "" {
			t.Errorf("the warning is %q", got)
		}
	})
}

// A hung write is logged even if the status is never requested.
func TestDiskMonitor_Hung(t *testing.T) {
	store := slowStore{delay: time.Hour}
	for name, write := range map[string]func(*DiskMonitor) error{
		"StoreLog":    func(d *DiskMonitor) error { return d.WrapLog(store).StoreLog(&raft.Log{}) },
		"DeleteRange": func(d *DiskMonitor) error { return d.WrapLog(store).DeleteRange(1, 2) },
		"Set":         func(d *DiskMonitor) error { return d.WrapStable(store).Set(nil, nil) },
		"SetUint64":   func(d *DiskMonitor) error { return d.WrapStable(store).SetUint64(nil, 1) },
	} {
		synctest.Test(t, func(t *testing.T) {
			d, log := newTestMonitor()
			go func() { _ = write(d) }()
			time.Sleep(10 * time.Minute)
			if got := log.String(); strings.Count(got, "the disk hangs") != 1 {
				t.Errorf("%s: the log has %q", name, got)
			}
			if got := d.Warning(); !strings.Contains(got, "has not returned for 10m0s") {
				t.Errorf("%s: the warning is %q", name, got)
			}
			time.Sleep(time.Hour)
			if got := d.Warning(); got != "" || !strings.Contains(log.String(), "has completed") {
				t.Errorf("%s: after the write, the warning is %q, and the log has %q", name, got, log)
			}
		})
	}
}

// A process that is paused during its writes sees the clock advance, but gets a single tick.
func TestDiskMonitor_PausedProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := newTestMonitor()
		for range slowWindow {
			w := d.begin(0)
			w.timer.Reset(time.Minute)
			time.Sleep(time.Minute)
			synctest.Wait()
			d.end(w)
		}
		if got := d.Warning() + log.String(); got != "" {
			t.Errorf("the disk is blamed: %s", got)
		}
	})
}
