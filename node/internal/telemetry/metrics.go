package telemetry

import (
	"log/slog"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Metrics holds a node's metrics in a registry of its own.
type Metrics struct {
	Registry *prometheus.Registry

	Rounds            prometheus.Counter
	Messages          prometheus.Counter
	ApplySeconds      prometheus.Histogram
	CommitSeconds     prometheus.Histogram
	LogWriteSeconds   prometheus.Histogram
	RoundMessages     prometheus.Histogram
	RoundBytes        prometheus.Histogram
	CheckpointSeconds prometheus.Histogram
	CheckpointBytes   prometheus.Gauge
	CheckpointsFailed prometheus.Counter
	Installed         prometheus.Counter
	Restarts          prometheus.Counter
	Denied            prometheus.Counter
	Forwarded         prometheus.Counter
	Streamed          prometheus.Counter
	Requests          *prometheus.CounterVec
	state             *prometheus.GaugeVec
	Transferred       *prometheus.CounterVec

	// These duplicate some of the Prometheus counters above, so that the status report can read them.
	MessagesRun, RoundsRun, ApplyNanoseconds                    atomic.Uint64
	CheckpointsTaken, CheckpointsNotTaken, CheckpointsInstalled atomic.Uint64

	// Tracer logs the steps of selected messages.
	Tracer *Tracer
	// Calls counts the calls of each method, for the dashboard.
	Calls Calls
}

// NewMetrics registers the metrics of a node. Traces go to logger.
func NewMetrics(node string, logger *slog.Logger) *Metrics {
	m := &Metrics{Registry: prometheus.NewRegistry(), Tracer: newTracer(logger)}
	to := prometheus.WrapRegistererWith(prometheus.Labels{"node": node}, m.Registry)
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
		to.MustRegister(c)
		return c
	}
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		h := prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
		to.MustRegister(h)
		return h
	}
	seconds := prometheus.ExponentialBuckets(0.00025, 2, 16)
	m.Rounds = counter("lockstep_rounds_applied_total",
		"Rounds applied by the state machine since the node started, replayed ones included.")
	m.Messages = counter("lockstep_messages_applied_total", "Messages in the applied rounds.")
	m.ApplySeconds = histogram("lockstep_round_apply_seconds", "Time to apply one round.", seconds)
	m.CommitSeconds = histogram("lockstep_round_commit_seconds",
		"Time from proposing a round to its result, on the leader.", seconds)
	m.LogWriteSeconds = histogram("lockstep_log_write_seconds",
		"Time to write and sync log entries, the term or the vote.", seconds)
	m.RoundMessages = histogram("lockstep_round_messages", "Messages of a proposed round.",
		prometheus.ExponentialBuckets(1, 2, 17))
	m.RoundBytes = histogram("lockstep_round_bytes", "Bytes of the messages of a proposed round.",
		prometheus.ExponentialBuckets(64, 4, 12))
	m.CheckpointSeconds = histogram("lockstep_checkpoint_seconds", "Time to write one checkpoint.",
		prometheus.ExponentialBuckets(0.001, 2, 18))
	m.CheckpointBytes = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "lockstep_checkpoint_bytes", Help: "Size of the newest checkpoint as it would be sent.",
	})
	to.MustRegister(m.CheckpointBytes)
	m.CheckpointsFailed = counter("lockstep_checkpoints_failed_total", "Checkpoints that could not be written.")
	m.Installed = counter("lockstep_checkpoints_installed_total", "Checkpoints installed from a leader.")
	m.Restarts = counter("lockstep_replica_restarts_total",
		"Restarts of the replica inside the node: to cut a log that a leader's checkpoint contradicts, "+
			"to recover from corruption, or to end a stuck leadership transfer.")
	m.Forwarded = counter("lockstep_requests_forwarded_total", "Requests passed on to the leader.")
	m.Streamed = counter("lockstep_requests_streamed_total",
		"Calls of generated clients that this node has run as lines of a stream, and not as single requests.")
	m.Denied = counter("lockstep_requests_denied_total",
		"Requests without TLS, a valid token or a member's certificate, where the node needs them.")
	m.Requests = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_requests_total",
		Help: "Client requests by kind (update, query, install, session) and outcome (done, refused, unknown).",
	},
		[]string{"kind", "outcome"})
	m.state = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "lockstep_node_state",
		Help: "1 for the state that the node is in.",
	}, []string{"state"})
	m.Transferred = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_checkpoint_transfer_bytes_total",
		Help: "Bytes that transfers of checkpoints took, in both directions, by direction (sending, receiving).",
	},
		[]string{"direction"})
	to.MustRegister(m.Requests, m.state, m.Transferred)
	// Create both series now: Prometheus computes a rate only if it has seen the zero before the first transfer.
	m.Transferred.WithLabelValues("sending")
	m.Transferred.WithLabelValues("receiving")
	return m
}

// SetState updates the gauge of the node's state.
func (m *Metrics) SetState(s wire.State) {
	for _, known := range wire.States {
		value := 0.0
		if known == s {
			value = 1
		}
		m.state.WithLabelValues(known.String()).Set(value)
	}
}
