package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
)

// gauges are the metrics that are read from a node when they are scraped. They cost nothing in between.
type gauges struct{ node *Node }

// Describe implements prometheus.Collector. It sends no descriptors, since the set of gauges varies by node.
func (gauges) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (g gauges) Collect(to chan<- prometheus.Metric) {
	gauge := func(name, help string, value float64) {
		desc := prometheus.NewDesc(name, help, nil, prometheus.Labels{"node": g.node.cfg.ID})
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value)
	}
	gauge("lockstep_clock_seconds", "The node's wall clock, in seconds since 1970.",
		float64(time.Now().UnixMilli())/1000)
	s := g.node.Status()
	gauge("lockstep_leader", "1 if the node is the leader.", oneIf(s.Role == "leader"))
	gauge("lockstep_disk_slow", "1 while writes of the log are slow or hang.", oneIf(s.DiskWarning != ""))
	gauge("lockstep_raft_term", "The node's Raft term.", float64(s.Term))
	gauge("lockstep_round", "The newest round that the node has applied.", float64(s.Round))
	gauge("lockstep_round_time_ahead_seconds",
		"How far the time of rounds is ahead of the clock, if that is over 5 s.", s.TimeAhead)
	if server := g.node.server; server != nil {
		held, limit := server.PollFiles()
		gauge("lockstep_watch_connections", "Connections that watches hold; a forwarded one has two.", float64(held))
		gauge("lockstep_watch_connections_limit", "The limit of lockstep_watch_connections.", float64(limit))
	}
	if !s.CertificateExpires.IsZero() {
		gauge("lockstep_certificate_expiry_timestamp_seconds",
			"The end of the node's certificate, in seconds since 1970.", float64(s.CertificateExpires.Unix()))
	}
	if free, size, known := datadir.DiskSpace(s.DataDir); known {
		gauge("lockstep_disk_free_bytes",
			"Space that the node may still use on the file system of its data folder.", free)
		gauge("lockstep_disk_size_bytes", "Size of the file system of the data folder.", size)
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
