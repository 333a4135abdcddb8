package raftguard

import (
	"errors"
	"io"
	"log/slog"
	"sync"

	"github.com/hashicorp/raft"
)

// runningRaft is the part of *raft.Raft that the guards consult before they pass on a request.
type runningRaft interface {
	State() raft.RaftState
	CurrentTerm() uint64
	LeaderWithID() (raft.ServerAddress, raft.ServerID)
	LastIndex() uint64
	// AppliedIndex is raft's applied index, which includes entries still queued for the state machine.
	AppliedIndex() uint64
}

// installGuard screens the checkpoints that a leader sends.
type installGuard struct {
	logger *slog.Logger
	log    raft.LogStore // the log as raft sees it, through the cache
	// onConflict is called if the log must be truncated before the checkpoint can be installed. The replica restarts to
	// do that.
	onConflict func(error)
	// onInstalled is called with the last entry of an installed checkpoint, before the leader gets the response.
	onInstalled func(index, term uint64) error
	// base returns the last entry of the checkpoint that precedes the log, or nil; see guardedLog.base.
	base func() *logBase

	// mu guards raft, which is created after the transport.
	mu   sync.Mutex
	raft runningRaft
}

func (g *installGuard) attach(r runningRaft) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.raft = r
}

func (g *installGuard) attached() runningRaft {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.raft
}

// term returns the replica's current term, or 0 before raft has started.
func (g *installGuard) term() uint64 {
	if r := g.attached(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

var (
	errStaleInstall = errors.New("checkpoint is older than the state of this replica")
	errConflict     = errors.New("log conflicts with the checkpoint: this replica cuts its log and restarts")
	errNotAttached  = errors.New("replica is starting")
)

// decide reports whether a leader's checkpoint must be kept from raft, and if so returns the response for the leader. A
// checkpoint at or below raft's applied index is already committed and durable here, so the response reports success
// although nothing is installed.
func (g *installGuard) decide(term, index uint64) (decided bool, response *raft.InstallSnapshotResponse, err error) {
	response = &raft.InstallSnapshotResponse{RPCHeader: rpcHeader()}
	r := g.attached()
	if r == nil {
		return true, response, errNotAttached
	}
	response.Term = r.CurrentTerm()
	if term < response.Term || index > r.AppliedIndex() {
		return term < response.Term, response, nil
	}
	g.logger.Info("ignored a checkpoint older than this replica's state", "index", index, "term", term)
	response.Success = true
	return true, response, nil
}

// trimCompacted returns req without the entries that this replica's checkpoint already covers, if req starts before the
// local log does. This is safe because the checkpoint's last entry is committed, and so is in every leader's log. Raft
// would reject the untrimmed request, since it lacks the previous entry. A leader unaware of the newer checkpoint would
// then resend its own checkpoint forever.
func (g *installGuard) trimCompacted(req *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	base := g.base()
	if base == nil || req.PrevLogEntry >= base.index || req.Term < g.term() {
		return req
	}
	probeIndex := req.PrevLogEntry
	// There is no previous entry: the request is a heartbeat, or starts at the first entry of the log.
	if probeIndex == 0 {
		if len(req.Entries) == 0 {
			return req
		}
		probeIndex = req.Entries[0].Index
	}
	if err := g.log.GetLog(probeIndex, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
		return req
	}
	trimmed := *req
	trimmed.PrevLogEntry, trimmed.PrevLogTerm = base.index, base.term
	for len(trimmed.Entries) > 0 && trimmed.Entries[0].Index <= base.index {
		trimmed.Entries = trimmed.Entries[1:]
	}
	return &trimmed
}

// checkedReader wraps the stream of a leader's checkpoint. The first Read fails if the checkpoint has become stale or
// conflicts with the log. The check is made there because raft reads on its main goroutine, the only place where its
// state cannot change concurrently.
func (g *installGuard) checkedReader(under io.Reader, req *raft.InstallSnapshotRequest) io.Reader {
	return &precheckReader{Reader: under, check: func() error {
		if req.LastLogIndex <= g.attached().AppliedIndex() {
			return errStaleInstall
		}
		var entry raft.Log
		err := g.log.GetLog(req.LastLogIndex, &entry)
		if errors.Is(err, raft.ErrLogNotFound) || err == nil && entry.Term == req.LastLogTerm {
			return nil
		}
		if err == nil {
			g.onConflict(newConflictError(req.LastLogIndex, req.LastLogTerm))
			err = errConflict
		}
		return err
	}}
}

// finishInstall calls g.onInstalled if raft's answer says that the checkpoint was installed. It returns the answer for
// the leader, changed to a failure if onInstalled fails.
func (g *installGuard) finishInstall(answer raft.RPCResponse, req *raft.InstallSnapshotRequest) raft.RPCResponse {
	response, ok := answer.Response.(*raft.InstallSnapshotResponse)
	if !ok || !response.Success || answer.Error != nil {
		return answer
	}
	if err := g.onInstalled(req.LastLogIndex, req.LastLogTerm); err != nil {
		response.Success, answer.Error = false, err
	}
	return answer
}

// precheckReader is a reader that calls check before the first byte is read. If that fails, that Read returns its
// error; later calls read the stream, so that raft can drain it.
type precheckReader struct {
	io.Reader
	check   func() error
	checked bool
}

func (l *precheckReader) Read(p []byte) (int, error) {
	if !l.checked {
		l.checked = true
		if err := l.check(); err != nil {
			return 0, err
		}
	}
	return l.Reader.Read(p)
}
