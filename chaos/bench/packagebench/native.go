package packagebench

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/bench/packagebench/store"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// ServeNative runs one replica of package store on hashicorp/raft until its process is killed. It is what a careful
// user would write without Lockstep: one log entry for each update, batched appends, a log cache, and linearizable
// reads that write nothing to the log. Its log store has the options of a Lockstep replica's, so both sync alike.
func ServeNative(cfg node.Config) error {
	n := &native{machine: machine{state: store.New()}}
	if err := n.startRaft(cfg); err != nil {
		return err
	}

	mux := http.NewServeMux()
	mux.Handle("POST /v2/json/store/update/{method}", handler(n.update))
	mux.Handle("POST /v2/json/store/query/Get", handler(n.query))
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, map[string]string{"role": strings.ToLower(n.raft.State().String())})
	})
	return http.ListenAndServe(cfg.HTTPAddr, mux)
}

type native struct {
	machine machine
	raft    *raft.Raft
	// readyTerm is the latest term in which this replica, as the leader, has applied all entries of earlier terms.
	readyTerm atomic.Uint64
}

func (n *native) startRaft(cfg node.Config) error {
	snapshots, err := raft.NewFileSnapshotStore(cfg.DataDir, 2, os.Stderr) // also creates the directory
	if err != nil {
		return err
	}
	logs, err := logstore.Open(filepath.Join(cfg.DataDir, layout.LogFile), logstore.Kind(cfg.LogStore))
	if err != nil {
		return err
	}
	cached, err := raft.NewLogCache(1024, logs)
	if err != nil {
		return err
	}
	transport, err := raft.NewTCPTransport(cfg.RaftAddr, nil, 3, cfg.PeerTimeout, os.Stderr)
	if err != nil {
		return err
	}

	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(cfg.ID)
	conf.BatchApplyCh = true
	conf.NoLegacyTelemetry = true
	conf.LeaderLeaseTimeout = conf.HeartbeatTimeout // as in Lockstep

	var servers []raft.Server
	for _, p := range cfg.Peers {
		servers = append(servers, raft.Server{ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Raft)})
	}
	slices.SortFunc(servers, func(a, b raft.Server) int { return strings.Compare(string(a.ID), string(b.ID)) })
	err = raft.BootstrapCluster(conf, cached, logs, snapshots, transport, raft.Configuration{Servers: servers})
	if err != nil {
		return err
	}

	n.raft, err = raft.NewRaft(conf, &n.machine, cached, logs, snapshots, transport)
	return err
}

func (n *native) update(r *http.Request, body []byte) any {
	future := n.raft.ApplyLog(raft.Log{Data: body, Extensions: []byte(r.PathValue("method"))}, 0)
	if err := future.Error(); err != nil {
		return err
	}
	return future.Response()
}

// query is linearizable: only a leader answers calls, and only from entries that it has applied.
func (n *native) query(_ *http.Request, body []byte) any {
	if err := n.raft.VerifyLeader().Error(); err != nil {
		return err
	}
	if term := n.raft.CurrentTerm(); n.readyTerm.Load() != term {
		if err := n.raft.Barrier(0).Error(); err != nil {
			return err
		}
		n.readyTerm.Store(term)
	}
	return call(n.machine.get, body)
}

// A handler returns the result of a call, or an error.
type handler func(r *http.Request, body []byte) any

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	result := h(r, body)
	if err, failed := result.(error); failed {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, struct {
		Result any `json:"result"`
	}{result})
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // an error means that the client has gone
}
