package rounds

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/batchdelay"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// ServeBare runs one replica of plain hashicorp/raft until its process is killed. It uses the same log store and round
// encoding as a Lockstep node, and serves the same HTTP routes for put, get and status. It omits package raftguard,
// Wasm, dirty-page tracking, hashing and checkpoints, so it is the baseline for measuring their cost.
func ServeBare(cfg node.Config) error {
	b := &bare{values: map[string][]byte{}, queue: make(chan pendingPut, maxClients)}
	if err := b.startRaft(cfg); err != nil {
		return err
	}
	go b.propose()
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/canisters/kv/update/put", answering(b.put))
	mux.HandleFunc("/v1/canisters/kv/query/get", answering(b.get))
	mux.HandleFunc("/v1/status", answering(func([]byte) (any, error) {
		return map[string]any{"role": strings.ToLower(b.raft.State().String()), "raft": node.RaftIndexes{Last: b.raft.LastIndex()}}, nil
	}))
	return http.ListenAndServe(cfg.HTTPAddr, mux)
}

// bare is a plain hashicorp/raft replica. It implements raft.FSM.
type bare struct {
	raft  *raft.Raft
	queue chan pendingPut
	pace  batchdelay.Pace

	mu     sync.Mutex // guards values
	values map[string][]byte
}

type pendingPut struct {
	arg  []byte
	done chan error
}

func (b *bare) startRaft(cfg node.Config) error {
	if err := os.MkdirAll(cfg.DataDir, 0o755); err != nil {
		return err
	}
	store, err := logstore.Open(filepath.Join(cfg.DataDir, layout.LogFile), logstore.Kind(cfg.LogStore))
	if err != nil {
		return err
	}
	cached, err := raft.NewLogCache(1024, store)
	if err != nil {
		return err
	}
	transport, err := raft.NewTCPTransport(cfg.RaftAddr, nil, 3, cfg.PeerTimeout, os.Stderr)
	if err != nil {
		return err
	}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.LeaderLeaseTimeout, conf.SnapshotThreshold, conf.NoLegacyTelemetry = raft.ServerID(cfg.ID), conf.HeartbeatTimeout, math.MaxUint64, true
	var members raft.Configuration
	for _, p := range slices.SortedFunc(slices.Values(cfg.Peers), func(a, b node.Peer) int { return strings.Compare(a.ID, b.ID) }) {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Raft)})
	}
	snapshots := raft.NewDiscardSnapshotStore()
	if err := raft.BootstrapCluster(conf, cached, store, snapshots, transport, members); err != nil {
		return err
	}
	b.raft, err = raft.NewRaft(conf, b, cached, store, snapshots, transport)
	return err
}

// next waits for the puts that make up the next round. It uses the batching delay of a Lockstep node, so that the log
// entries of both are comparable.
func (b *bare) next() []pendingPut {
	batch := []pendingPut{<-b.queue}
	for {
		for range len(b.queue) {
			batch = append(batch, <-b.queue)
		}
		wait := b.pace.Wait(time.Now(), len(batch))
		if wait == 0 {
			return batch
		}
		select {
		case p := <-b.queue:
			batch = append(batch, p)
		case <-time.After(wait):
		}
	}
}

// propose commits rounds, one at a time.
func (b *bare) propose() {
	for {
		batch, round := b.next(), fsm.Round{Time: time.Now().UnixNano()}
		for _, p := range batch {
			round.Messages = append(round.Messages, fsm.Message{Kind: fsm.KindUpdate, Canister: canisterName, Method: "put", Arg: p.arg})
		}
		data, err := round.Encode()
		if err == nil {
			err = b.raft.Apply(data, stepTimeout).Error()
		}
		b.pace.Ended(time.Now(), len(batch), len(b.queue))
		for _, p := range batch {
			p.done <- err
		}
	}
}

func (b *bare) put(arg []byte) (any, error) {
	done := make(chan error, 1)
	b.queue <- pendingPut{arg, done}
	return node.Response{Status: fsm.StatusReplied}, <-done
}

func (b *bare) get(key []byte) (any, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return node.Response{Status: fsm.StatusReplied, Reply: b.values[string(key)]}, nil
}

func answering(do func(body []byte) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var answer any
		body, err := io.ReadAll(r.Body)
		if err == nil {
			answer, err = do(body)
		}
		w.Header().Set("Content-Type", "application/json")
		if err != nil {
			w.WriteHeader(http.StatusGatewayTimeout)
			answer = map[string]any{"error": err.Error(), "outcome": node.OutcomeUnknown}
		}
		_ = json.NewEncoder(w).Encode(answer) // an error means that the client has gone
	}
}

// Apply implements raft.FSM.
func (b *bare) Apply(entry *raft.Log) any {
	round, err := fsm.DecodeRound(entry.Data)
	if err != nil {
		panic(err) // propose has encoded it
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range round.Messages {
		key, value, _ := bytes.Cut(m.Arg, []byte("="))
		b.values[string(key)] = value
	}
	return nil
}

// Snapshot implements raft.FSM. It is never called, because snapshots are disabled in raft's configuration.
func (*bare) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }

// Restore implements raft.FSM.
func (*bare) Restore(io.ReadCloser) error { return errors.ErrUnsupported }
