package statesync

import (
	"log/slog"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/snapshot"
)

const (
	transferSending   = "sending"
	TransferReceiving = "receiving"

	transferRunning = "running"
	TransferDone    = "done"
	transferFailed  = "failed"

	// transfersKept bounds the history. transferEvery is the interval of progress messages in the log.
	transfersKept = 16
	transferEvery = 5 * time.Second
)

// History records a node's recent transfers for the status, the log and the metrics.
type History struct {
	logger  *slog.Logger
	metrics *telemetry.Metrics

	// mu guards all, and the transfers in it.
	mu  sync.Mutex
	all []*transfer
}

// NewHistory returns an empty history.
func NewHistory(logger *slog.Logger, m *telemetry.Metrics) *History {
	return &History{logger: logger, metrics: m}
}

// transfer is an entry of a History. It is safe for concurrent use.
type transfer struct {
	history *History
	conn    *syncConn
	report  wire.TransferReport
	logged  time.Time // time of the last progress message
}

func (h *History) begin(direction, peer string, index uint64, conn *syncConn) *transfer {
	now := time.Now()
	t := &transfer{
		history: h,
		conn:    conn,
		logged:  now,
		report: wire.TransferReport{
			Direction: direction, Peer: peer, Index: index, State: transferRunning, Started: now,
		},
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, t)
	if len(h.all) > transfersKept {
		h.all = append([]*transfer(nil), h.all[len(h.all)-transfersKept:]...)
	}
	return t
}

// Reports describes the transfers, the newest last.
func (h *History) Reports() []wire.TransferReport {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make([]wire.TransferReport, len(h.all))
	for i, t := range h.all {
		if t.report.State == transferRunning {
			t.measure()
		}
		out[i] = t.report
	}
	return out
}

// measure updates the report's duration and rates.
func (t *transfer) measure() {
	r := &t.report
	r.Carried = t.conn.carried.Load()
	r.Seconds = time.Since(r.Started).Seconds()
	if r.Seconds > 0 {
		r.Rate = float64(r.Bytes) / r.Seconds
	}
	if r.Remaining = 0; r.Rate > 0 && r.Total > r.Bytes {
		r.Remaining = float64(r.Total-r.Bytes) / r.Rate
	}
}

// sized records and logs how much a transfer has to send, and how many pages the follower already has.
func (t *transfer) sized(d snapshot.DeltaReport) {
	t.change(func(r *wire.TransferReport) { r.Total, r.Known = d.Bytes, d.Known })
	t.history.logger.Info("sending a checkpoint", "peer", t.report.Peer, "index", t.report.Index, "bytes", d.Bytes,
		"pages", d.Pages, "known", d.Known)
}

// moved records that n more bytes were sent.
func (t *transfer) moved(n int) { t.change(func(r *wire.TransferReport) { r.Bytes += uint64(n) }) }

func (t *transfer) movedPages(n uint64) { t.change(func(r *wire.TransferReport) { r.Pages = n }) }

// received records the receiver's progress.
func (t *transfer) received(p snapshot.Progress) {
	t.change(func(r *wire.TransferReport) { r.Bytes, r.Total, r.Pages = p.Bytes, p.Total, p.Pages })
}

func (t *transfer) change(f func(*wire.TransferReport)) {
	t.history.mu.Lock()
	f(&t.report)
	due := time.Since(t.logged) >= transferEvery
	if due {
		t.logged = time.Now()
		t.measure()
	}
	r := t.report
	t.history.mu.Unlock()
	if due {
		t.history.logger.Info(r.Direction+" a checkpoint", "peer", r.Peer, "index", r.Index, "bytes", r.Bytes,
			"total", r.Total,
			"rate", uint64(r.Rate), "remaining", time.Duration(r.Remaining*float64(time.Second)).Round(time.Second))
	}
}

// end records the result.
func (t *transfer) end(err error) {
	t.history.mu.Lock()
	t.measure()
	t.report.State, t.report.Remaining = TransferDone, 0
	if err != nil {
		t.report.State, t.report.Reason = transferFailed, hostlimit.Explain(err).Error()
	}
	r := t.report
	t.history.mu.Unlock()
	t.history.metrics.Transferred.WithLabelValues(r.Direction).Add(float64(r.Carried))
	fields := []any{"peer", r.Peer, "index", r.Index, "bytes", r.Bytes, "total", r.Total, "carried", r.Carried,
		"pages", r.Pages,
		"took", time.Duration(r.Seconds * float64(time.Second)).Round(time.Millisecond)}
	if err != nil {
		t.history.logger.Warn(r.Direction+" a checkpoint transfer ended early; the received pages are kept for the "+
			"next attempt",
			append(fields, "err", err)...)
		return
	}
	t.history.logger.Info(r.Direction+" a checkpoint transfer is complete", fields...)
}
