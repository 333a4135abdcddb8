package statesync

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/tcpnet"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// pages is a test memory that holds only its nonzero pages.
type pages map[uint64][]byte

// newPages fills n pages, two of three, with bytes that do not compress.
func newPages(n int, seed uint64) pages {
	p := pages{}
	for i := range uint64(n) {
		p.set(i+i/2, seed)
	}
	return p
}

func (p pages) set(page, seed uint64) {
	b := make([]byte, snapshot.PageSize)
	key := sha256.Sum256([]byte{byte(page), byte(page >> 8), byte(page >> 16), byte(seed), byte(seed >> 8)})
	_, _ = rand.NewChaCha8(key).Read(b)
	p[page] = b
}

func (p pages) clone() pages { return maps.Clone(p) }

// HashValue implements pagetrie.Hasher with page numbers as handles.
func (p pages) HashValue(v pagetrie.Value) pagetrie.Hash { return hashPage(p[uint64(v)]) }

func hashPage(b []byte) pagetrie.Hash { return pagetrie.Hash(sha256.Sum256(b)) }

func hashPair(a, b []byte) (x, y pagetrie.Hash) { return sha256x2.Sum2(a, b) }

func (p pages) state(round uint64) snapshot.State {
	edit := pagetrie.Map{}.Edit()
	size := uint64(0)
	for page := range p {
		edit.Insert(page, pagetrie.Value(page))
		size = max(size, page+1)
	}
	root := edit.Map().Root(p)
	all := func(yield func(uint64, snapshot.Page) bool) {
		for _, page := range slices.Sorted(maps.Keys(p)) {
			if !yield(page, snapshot.Page{Hash: hashPage(p[page]), Bytes: p[page]}) {
				return
			}
		}
	}
	return snapshot.State{Round: round, Root: root, Table: []byte("table"),
		Memories: []snapshot.Memory{{Name: "m", Size: size, Root: root, Pages: all}}}
}

var testConfiguration = raft.Configuration{
	Servers: []raft.Server{{ID: "n1", Address: "n1"}, {ID: "n2", Address: "n2"}, {ID: "n3", Address: "n3"}},
}

// syncEnd is a minimal replica: checkpoints, a TCP transport, and a fake raft that installs what it receives.
type syncEnd struct {
	t       testing.TB
	id, dir string
	addr    string
	log     *nodetest.Log
	cfg     endConfig
	fs      snapshot.FS // nil is the system's
	store   *snapshot.Store
	network *tcpnet.Transport
	sync    *Syncer
	term    atomic.Uint64
	applied atomic.Uint64
	raft    sync.Mutex // held while it installs
	// refuse makes its raft refuse checkpoints.
	refuse error
}

// acquainted returns the handshake of one of three nodes that have no cluster identity yet.
func acquainted(id string) func() *link.Acquaintances {
	known := link.NewAcquaintances(link.Hello{Cluster: "test", Rules: link.OldestRules, From: id,
		Members: []string{"n1", "n2", "n3"}},
		func(link.Mismatch) {})
	return func() *link.Acquaintances { return known }
}

// introduced is a network that uses the handshake from acquainted.
func introduced(cfg *endConfig, listener net.Listener) *tcpnet.Transport {
	peers := map[string]string{}
	for _, p := range cfg.Peers {
		peers[p.ID] = p.Raft
	}
	n := tcpnet.New(link.Config{
		Self: cfg.ID, Cluster: cfg.ClusterID, Peers: peers, Timeout: cfg.PeerTimeout,
		MessageBytes: fsm.MaxRoundBytes + 1<<20,
	}, cfg.Logger, listener)
	n.Introduce(acquainted(cfg.ID)())
	return n
}

// newSyncEnd makes a replica; routes says where it reaches others.
func newSyncEnd(t testing.TB, id string, routes ...wire.Peer) *syncEnd {
	e := &syncEnd{t: t, id: id, dir: filepath.Join(t.TempDir(), id), log: &nodetest.Log{}}
	e.cfg = endConfig{ID: id, ClusterID: "test",
		Peers: append([]wire.Peer{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}, routes...), PeerTimeout: 5 * time.Second,
		Logger: slog.New(slog.NewTextHandler(e.log, nil))}
	e.term.Store(3)
	e.open("127.0.0.1:0")
	t.Cleanup(func() {
		e.close()
		if t.Failed() {
			t.Log(id, e.log.String())
		}
	})
	return e
}

func (e *syncEnd) open(addr string) {
	e.t.Helper()
	var err error
	if e.store, err = snapshot.OpenStore(snapshot.Config{Dir: e.dir,
		Hashing: snapshot.Hashing{Page: hashPage, Pair: hashPair}, Merge: snapshot.MergeWhenAsked,
		VerifyOnOpen: snapshot.VerifyIndexes, MaxBytes: 1 << 30, FS: e.fs}); err != nil {
		e.t.Fatal(err)
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		e.t.Fatal(err)
	}
	e.addr = listener.Addr().String()
	e.network = introduced(&e.cfg, listener)
	history := NewHistory(e.cfg.Logger, telemetry.NewMetrics(e.id, e.cfg.Logger))
	e.sync = New(e.network, e.store, history, e.cfg.PeerTimeout)
	e.sync.Serve(e)
}

// Term implements installer.
func (e *syncEnd) Term() uint64 { return e.term.Load() }

// Decide implements installer, as raftguard.Guards does.
func (e *syncEnd) Decide(term, index uint64) (decided bool, answer *raft.InstallSnapshotResponse, err error) {
	answer = &raft.InstallSnapshotResponse{
		Term: e.term.Load(), Success: term >= e.term.Load() && index <= e.applied.Load(),
	}
	return term < answer.Term || answer.Success, answer, nil
}

// Install implements installer: it does what raft does with a checkpoint.
func (e *syncEnd) Install(rpc raft.RPC) (raft.RPCResponse, bool) {
	e.raft.Lock()
	defer e.raft.Unlock()
	req := rpc.Command.(*raft.InstallSnapshotRequest)
	err := e.refuse
	if err == nil {
		err = e.write(rpc, req)
	}
	if err == nil {
		e.applied.Store(req.LastLogIndex)
	}
	return raft.RPCResponse{
		Response: &raft.InstallSnapshotResponse{Term: e.term.Load(), Success: err == nil}, Error: err,
	}, true
}

func (e *syncEnd) write(rpc raft.RPC, req *raft.InstallSnapshotRequest) error {
	sink, err := e.store.Create(raft.SnapshotVersionMax, req.LastLogIndex, req.LastLogTerm,
		raft.DecodeConfiguration(req.Configuration),
		req.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	n, err := io.Copy(sink, rpc.Reader)
	if err == nil && n != req.Size {
		err = errors.New("short read")
	}
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (e *syncEnd) close() {
	e.t.Helper()
	if e.store == nil {
		return
	}
	if err := e.network.Close(); err != nil {
		e.t.Error(err)
	}
	e.sync.Close()
	if err := e.store.Close(); err != nil {
		e.t.Error(err)
	}
	e.store = nil
}

// restart ends the process and begins another one.
func (e *syncEnd) restart() {
	e.t.Helper()
	e.close()
	e.open(e.addr)
}

// checkpoint writes a state as the checkpoint of an index.
func (e *syncEnd) checkpoint(index uint64, p pages) {
	e.t.Helper()
	sink, err := e.store.Create(raft.SnapshotVersionMax, index, 2, testConfiguration, 1, nil)
	if err != nil {
		e.t.Fatal(err)
	}
	if err := errors.Join(sink.(*snapshot.Sink).WriteState(p.state(index)), sink.Close()); err != nil {
		e.t.Fatal(err)
	}
	e.applied.Store(index)
}

// send sends the newest checkpoint as raft does.
func (e *syncEnd) send(to string) (raft.InstallSnapshotResponse, error) {
	e.t.Helper()
	metas, err := e.store.List()
	if err != nil || len(metas) == 0 {
		e.t.Fatal(metas, err)
	}
	meta, reader, err := e.store.Open(metas[0].ID)
	if err != nil {
		e.t.Fatal(err)
	}
	defer reader.Close()
	var resp raft.InstallSnapshotResponse
	err = e.sync.Send(raft.ServerAddress(to), &raft.InstallSnapshotRequest{Term: e.term.Load(),
		LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
		Configuration:      raft.EncodeConfiguration(meta.Configuration),
		ConfigurationIndex: meta.ConfigurationIndex}, &resp, reader)
	return resp, err
}

// mustSend is send that succeeds.
func (e *syncEnd) mustSend(to string) {
	e.t.Helper()
	if resp, err := e.send(to); err != nil || !resp.Success {
		e.t.Fatalf("send: %+v, %v", resp, err)
	}
}

// settle waits until all received data is processed and no more is arriving.
func (e *syncEnd) settle() {
	for s := e.sync; ; time.Sleep(time.Millisecond) { // the test's deadline is the limit
		s.mu.Lock()
		n := len(s.conns)
		s.mu.Unlock()
		if n == 0 {
			return
		}
	}
}

// last is the newest transfer.
func (e *syncEnd) last() wire.TransferReport {
	e.t.Helper()
	all := e.sync.transfers.Reports()
	if len(all) == 0 {
		e.t.Fatal("no transfer")
	}
	return all[len(all)-1]
}

// stream is what a follower with nothing would be sent by raft itself.
func (e *syncEnd) stream() []byte {
	e.t.Helper()
	metas, err := e.store.List()
	if err != nil || len(metas) == 0 {
		e.t.Fatal(metas, err)
	}
	meta, r, err := e.store.Open(metas[0].ID)
	if err != nil {
		e.t.Fatal(err)
	}
	b := bytes.NewBuffer(make([]byte, 0, meta.Size+bytes.MinRead))
	_, err = b.ReadFrom(r)
	if err := errors.Join(err, r.Close()); err != nil {
		e.t.Fatal(err)
	}
	return b.Bytes()
}

// leftovers are the names in the store's folder that are no checkpoints.
func (e *syncEnd) leftovers() (names []string) {
	e.t.Helper()
	entries, err := os.ReadDir(e.dir)
	if err != nil {
		e.t.Fatal(err)
	}
	for _, entry := range entries {
		if match, _ := filepath.Match("checkpoint-*", entry.Name()); !match {
			names = append(names, entry.Name())
		}
	}
	return names
}

// syncPair is a leader n1 and a follower n2 with a wire between them.
type syncPair struct {
	leader, follower *syncEnd
	wire             *nodetest.Proxy
}

func newSyncPair(t *testing.T) *syncPair {
	p := &syncPair{follower: newSyncEnd(t, "n2")}
	p.wire = nodetest.NewProxy(t, p.follower.addr)
	p.leader = newSyncEnd(t, "n1", wire.Peer{ID: "n2", Raft: p.wire.Addr()})
	return p
}

// same checks that the follower has an intact copy of the leader's newest checkpoint, and nothing else.
func (p *syncPair) same(t *testing.T) {
	t.Helper()
	if !bytes.Equal(p.leader.stream(), p.follower.stream()) {
		t.Error("the follower's checkpoint is not the leader's")
	}
	metas, err := p.follower.store.List()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := snapshot.Verify(filepath.Join(p.follower.dir, metas[0].ID),
		snapshot.Hashing{Page: hashPage, Pair: hashPair}); err != nil {
		t.Error(err)
	}
	if left := p.follower.leftovers(); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// endConfig configures a syncEnd. Of two peers with one ID, the later counts.
type endConfig struct {
	ID, ClusterID string
	Peers         []wire.Peer
	PeerTimeout   time.Duration
	Logger        *slog.Logger
}
