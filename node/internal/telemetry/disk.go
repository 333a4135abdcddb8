package telemetry

import (
	"fmt"
	"log/slog"
	"math/bits"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// Limits of a healthy disk. A write also gets the time that its bytes take at minBytesPerSecond.
const (
	slowWrite         = 500 * time.Millisecond
	hungWrite         = 5 * time.Second
	minBytesPerSecond = 8 << 20

	// The disk is slow once slowCount of the last slowWindow writes were slow. It has recovered after slowCount fast
	// writes in a row, or after slowExpiry without a write.
	slowCount  = 3
	slowWindow = 5
	slowExpiry = time.Minute

	// diskTick is the unit in which a write is timed. Counting ticks instead of reading the clock leaves out the time
	// in which the process was paused or got no CPU, for which the disk is not to blame.
	diskTick = 100 * time.Millisecond
)

// DiskMonitor times the synced writes of the log, the term and the vote, and reports a disk that is slow or hangs. It
// is safe for concurrent use. It has no goroutine, and a timer only during a write.
type DiskMonitor struct {
	logger  *slog.Logger
	seconds prometheus.Observer

	// mu guards the fields below, and those of the pending writes.
	mu         sync.Mutex
	hung       map[*diskWrite]bool // pending writes that have exceeded hungWrite
	recent     uint                // one bit for each of the last writes, the newest lowest; set if it was slow
	slow       bool
	lastSlow   time.Duration // duration of the newest slow write
	lastActive time.Time
	reusable   func() uint64 // of the open log, or nil
}

// diskWrite is a write in progress.
type diskWrite struct {
	began  time.Time
	waited time.Duration // ticks so far, less the allowance for the write's size
	timer  *time.Timer   // nil once the write has ended
}

// NewDiskMonitor returns a monitor that logs changes of the disk's condition, and records write times in m.
func NewDiskMonitor(logger *slog.Logger, m *Metrics) *DiskMonitor {
	return &DiskMonitor{logger: logger, seconds: m.LogWriteSeconds, hung: map[*diskWrite]bool{}}
}

// Warning describes a slow or hung disk. It returns "" if the disk is healthy.
func (d *DiskMonitor) Warning() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var longest time.Duration
	for w := range d.hung {
		longest = max(longest, time.Since(w.began))
	}
	if longest > 0 {
		return fmt.Sprintf("the disk hangs: a log write has not returned for %v, "+
			"and this replica acknowledges no entry until it does", longest.Round(time.Second))
	}
	if d.expireLocked(); d.slow {
		return fmt.Sprintf("the disk is slow: a log write with its sync takes about %v, "+
			"and so does each round that needs this replica", d.lastSlow.Round(diskTick))
	}
	return ""
}

// SetLog makes ReusableBytes ask the log that the replica has opened.
func (d *DiskMonitor) SetLog(reusableBytes func() uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reusable = reusableBytes
}

// ReusableBytes returns the free space within the log's file, which its file system counts as used.
func (d *DiskMonitor) ReusableBytes() uint64 {
	d.mu.Lock()
	reusable := d.reusable
	d.mu.Unlock()

	if reusable == nil {
		return 0
	}
	return reusable() // it may wait for a write, which takes mu
}

// Hangs reports whether a write is overdue.
func (d *DiskMonitor) Hangs() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.hung) > 0
}

// begin starts to time a write of the given size. The caller must pass the result to end.
func (d *DiskMonitor) begin(bytes int) *diskWrite {
	w := &diskWrite{began: time.Now(), waited: -time.Duration(bytes) * time.Second / minBytesPerSecond}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.expireLocked()
	w.timer = time.AfterFunc(diskTick, func() { d.tick(w) })
	return w
}

func (d *DiskMonitor) tick(w *diskWrite) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if w.timer == nil {
		return
	}
	if w.waited += diskTick; w.waited < hungWrite {
		d.lastActive = time.Now()
		w.timer.Reset(diskTick)
		return
	}
	if len(d.hung) == 0 {
		d.logger.Warn("the disk hangs: a log write has not returned", "for", time.Since(w.began).Round(time.Second))
	}
	d.hung[w] = true
}

func (d *DiskMonitor) end(w *diskWrite) {
	took := time.Since(w.began)
	d.seconds.Observe(took.Seconds())
	d.mu.Lock()
	defer d.mu.Unlock()
	w.timer.Stop()
	w.timer, d.lastActive = nil, time.Now()
	if d.hung[w] {
		if delete(d.hung, w); len(d.hung) == 0 {
			d.logger.Info("the disk has completed the log write that hung", "took", took.Round(time.Second))
		}
	}
	if d.recent <<= 1; w.waited >= slowWrite {
		d.recent, d.lastSlow = d.recent|1, took
	}
	switch {
	case !d.slow && w.waited >= slowWrite && d.slowAmong(slowWindow) >= slowCount:
		d.slow = true
		d.logger.Warn("the disk is slow: log writes hold up the rounds that need this replica",
			"took", took.Round(diskTick))
	case d.slow && d.slowAmong(slowCount) == 0:
		d.slow = false
		d.logger.Info("the disk is fast again")
	}
}

// slowAmong returns how many of the last n writes were slow.
func (d *DiskMonitor) slowAmong(n int) int { return bits.OnesCount(d.recent & (1<<n - 1)) }

// expireLocked ends the warning about an idle disk, whose speed is no longer known.
func (d *DiskMonitor) expireLocked() {
	if d.slow && len(d.hung) == 0 && time.Since(d.lastActive) >= slowExpiry {
		d.slow = false
		d.logger.Info("the warning about the slow disk has expired: the log has not been written since")
	}
}

// WrapLog returns a log store whose writes are timed.
func (d *DiskMonitor) WrapLog(log raft.LogStore) raft.LogStore { return monitoredLog{log, d} }

// WrapStable returns a store of the term and the vote whose writes are timed.
func (d *DiskMonitor) WrapStable(s raft.StableStore) raft.StableStore { return monitoredStable{s, d} }

type monitoredLog struct {
	raft.LogStore
	disk *DiskMonitor
}

func (l monitoredLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l monitoredLog) StoreLogs(entries []*raft.Log) error {
	bytes := 0
	for _, e := range entries {
		bytes += len(e.Data)
	}
	defer l.disk.end(l.disk.begin(bytes))
	return l.LogStore.StoreLogs(entries)
}

func (l monitoredLog) DeleteRange(from, to uint64) error {
	defer l.disk.end(l.disk.begin(0))
	return l.LogStore.DeleteRange(from, to)
}

type monitoredStable struct {
	raft.StableStore
	disk *DiskMonitor
}

func (s monitoredStable) Set(key, value []byte) error {
	defer s.disk.end(s.disk.begin(0))
	return s.StableStore.Set(key, value)
}

func (s monitoredStable) SetUint64(key []byte, value uint64) error {
	defer s.disk.end(s.disk.begin(0))
	return s.StableStore.SetUint64(key, value)
}
