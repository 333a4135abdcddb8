package follow

import (
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Metrics describes a running writer. Its zero value is ready for Config.Metrics, and is safe for concurrent use.
type Metrics struct {
	mu sync.Mutex
	// current is the time of the last mark, or the writer's start if there is none. base is zero without a base.
	current, base time.Time
	gaps          uint64
	replay        time.Duration
}

// Handler returns a handler for Prometheus.
func (m *Metrics) Handler() http.Handler {
	locked := func(read func() float64) func() float64 {
		return func() float64 {
			m.mu.Lock()
			defer m.mu.Unlock()
			return read()
		}
	}
	gauge := func(name, help string, read func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, locked(read))
	}

	registry := prometheus.NewRegistry()
	registry.MustRegister(
		gauge("lockstep_archive_lag_seconds", "Time since the archive last had all acknowledged calls.",
			func() float64 { return time.Since(m.current).Seconds() }),
		gauge("lockstep_archive_backup_timestamp_seconds", "Time of the newest backup, or 0 if the history has none.",
			func() float64 { return float64(max(m.base.Unix(), 0)) }),
		gauge("lockstep_archive_replay_seconds", "Estimated time for replaying the rounds after the newest backup.",
			func() float64 { return m.replay.Seconds() }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "lockstep_archive_gaps_total",
			Help: "Times that the archive had to begin a new history."}, locked(func() float64 { return float64(m.gaps) })))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}

// publish updates Config.Metrics.
func (f *follower) publish() {
	m := f.Metrics
	if m == nil {
		return
	}
	_, base := f.archive.NewestBase()
	folder, last := f.archive.History()

	m.mu.Lock()
	defer m.mu.Unlock()
	if folder != "" {
		m.current = time.Unix(0, last.Time)
	} else if m.current.IsZero() {
		m.current = time.Now()
	}
	m.base = base
	m.gaps = max(f.archive.Histories(), 1) - 1 // so that a gap right after a restart is an increase too
	m.replay = f.replay.estimate
}
