package raftguard

import (
	"cmp"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// joiner keeps a replica with empty stores out of elections until it holds all committed entries.
//
// The stores may replace lost ones, whose acknowledgements counted towards a majority. A vote for a candidate that
// lacks those entries would lose them permanently. So a joining replica votes only for candidates without history, that
// is, whose log holds only the initial configuration, as during bootstrap. It also campaigns only while it has no
// history: with a partial log, it could be elected by a voter that has even less. It has joined once it holds a
// committed entry of the current leader's term, in its log or at the end of a checkpoint. A Marker keeps this state
// across restarts.
//
// The only member of a cluster need not join. A larger cluster must not hang if its first leader dies before announcing
// a commit. If a candidate without history wins, its whole majority has none, so nothing was committed. The winner and
// its voters have then joined. A vote for a loser proves nothing, since the winner may have a history.
//
// A replica that has quarantined its log joins strictly: its cluster is known to have a history, so it grants no votes,
// even to itself.
type joiner struct {
	marker Marker
	logger *slog.Logger
	log    raft.LogStore
	// checkpoints lists this replica's checkpoints.
	checkpoints checkpointLister
	joining     atomic.Bool
	// strict is set if the cluster is known to exist already, and abstaining by Guards.Abstain. With either, a joining
	// replica grants no votes at all.
	strict, abstaining atomic.Bool
	// voted and campaigned record the elections that this replica took part in while joining. voted is its newest vote
	// for a candidate whose log held only the initial configuration (see hasHistory). campaigned is its own newest
	// candidacy with such a log.
	voted, campaigned atomic.Pointer[candidacy]
	// bootstrapTerm is the term in which this replica was elected first leader of a new cluster.
	bootstrapTerm atomic.Uint64
	initialIndex  uint64
	// onJoined, if not nil, is called when the replica has joined.
	onJoined func()
	markerMu sync.Mutex
}

// Marker durably records whether the replica is joining: it started with empty stores and has not caught up yet. A
// Marker that also has the methods
//
//	Strictly() (bool, error)
//	JoinStrictly() error
//
// also records, across restarts, that the cluster is known to exist.
type Marker interface {
	Joining() (bool, error)
	// Joined durably records that the replica has caught up.
	Joined() error
	// String returns the marker's location, for messages to operators.
	String() string
}

// strictMarker is a Marker that also reports whether the replica is joining a cluster that is known to exist, as after
// a quarantine. Such a replica grants no votes at all.
type strictMarker interface{ Strictly() (bool, error) }

// checkpointLister is the List method of a raft.SnapshotStore.
type checkpointLister interface {
	List() ([]*raft.SnapshotMeta, error)
}

// bootstrapIndex is the last log index of a replica that was just bootstrapped, and so holds only the cluster's initial
// configuration.
const bootstrapIndex = 1

func newJoiner(marker Marker, log raft.LogStore, checkpoints checkpointLister, logger *slog.Logger) (*joiner, error) {
	j := &joiner{marker: marker, logger: logger, log: log, checkpoints: checkpoints}
	if marker == nil {
		return j, nil
	}
	on, err := marker.Joining()
	j.joining.Store(on)
	if m, ok := marker.(strictMarker); ok && on && err == nil {
		var strict bool
		strict, err = m.Strictly()
		j.strict.Store(strict)
	}
	return j, err
}

func (j *joiner) joinStrictly() error {
	j.markerMu.Lock()
	defer j.markerMu.Unlock()
	if !j.joining.Load() { // already joined; a marker set now would never be cleared
		return nil
	}
	if m, ok := j.marker.(interface{ JoinStrictly() error }); ok {
		if err := m.JoinStrictly(); err != nil {
			return err
		}
	}
	j.strict.Store(true)
	return nil
}

// hasHistory reports whether a replica with this last log index holds more than the initial configuration.
func (j *joiner) hasHistory(last uint64) bool { return last > max(bootstrapIndex, j.initialIndex) }

// abstains reports whether the replica refuses to vote for a candidate, possibly itself, with this last log index.
func (j *joiner) abstains(last uint64) bool {
	return j.joining.Load() && (j.hasHistory(last) || j.strict.Load() || j.abstaining.Load())
}

// mayCampaign reports whether this replica, whose log ends at index last, may stand for election. If it may not because
// it is joining, it logs a warning.
func (j *joiner) mayCampaign(last uint64) bool {
	if !j.abstains(last) {
		return true
	}
	j.logger.Warn("did not stand for election: "+joiningAdvice, "file", j.marker.String(), "index", last)
	return false
}

// mayAppend reports whether the replica may append entry to its log while it is joining. That is allowed for a follower
// and for the first leader of a new cluster, but for no other leader. The danger is a replica that has recovered only
// part of its log, ending in a configuration that lists just itself: it needs no votes to become leader, and would
// commit new entries in place of those that it lost. r is nil before raft has started.
func (j *joiner) mayAppend(r runningRaft, entry *raft.Log) bool {
	if r == nil {
		return false
	}
	// Followers and candidates store only a leader's entries, which is always allowed.
	switch r.State() {
	case raft.Follower, raft.Candidate:
		return true
	case raft.Shutdown:
		// Refuse: the replica may have been the leader until raft shut down.
		return false
	}
	if entry.Term == j.bootstrapTerm.Load() {
		return true
	}
	if !j.mayCampaign(entry.Index - 1) {
		return false
	}
	j.bootstrapTerm.Store(entry.Term)
	return true
}

// joiningLog refuses entries that a joining replica would append as a self-elected leader. The error makes raft step
// down.
type joiningLog struct {
	raft.LogStore
	joiner *joiner
	guard  *installGuard // provides the raft instance
}

// StoreLog implements raft.LogStore.
func (l *joiningLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *joiningLog) StoreLogs(entries []*raft.Log) error {
	if l.joiner.joining.Load() && len(entries) > 0 && !l.joiner.mayAppend(l.guard.attached(), entries[0]) {
		return errJoining
	}
	return l.LogStore.StoreLogs(entries)
}

const joiningAdvice = "this folder is new and the cluster is not; it votes and leads once a leader has brought it up to date. " +
	"Start the replicas that still have their data"

// errJoining is returned for attempts to make a joining replica the leader.
var errJoining = errors.New("the replica's folder is new, and it does not lead before it has everything that is committed")

// rejectVote rejects vote requests that a joining replica must not grant, and leadership transfers to it. It reports
// whether it has responded.
func (j *joiner) rejectVote(rpc raft.RPC, term uint64) bool {
	if !j.joining.Load() {
		return false
	}
	header := rpcHeader()
	var last uint64
	var answer any
	switch req := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		last, answer = req.LastLogIndex, &raft.RequestVoteResponse{RPCHeader: header, Term: term}
	case *raft.RequestPreVoteRequest:
		last, answer = req.LastLogIndex, &raft.RequestPreVoteResponse{RPCHeader: header, Term: term}
	case *raft.TimeoutNowRequest:
		rpc.Respond(&raft.TimeoutNowResponse{RPCHeader: header}, errJoining)
		return true
	default:
		return false
	}
	if !j.abstains(last) {
		return false
	}
	j.logger.Warn("withheld a vote: "+joiningAdvice, "file", j.marker.String(), "index", last)
	rpc.Respond(answer, nil)
	return true
}

func rpcHeader() raft.RPCHeader { return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax} }

// candidacy is one server's bid to lead in one term.
type candidacy struct {
	term   uint64
	server string // empty for this replica
}

// candidacyOf returns the candidacy of a request's sender. Older versions of raft send no ID in the header, and are
// identified by the address in the request's body.
func candidacyOf(term uint64, header raft.RPCHeader, address []byte) candidacy {
	return candidacy{term: term, server: cmp.Or(string(header.ID), string(address))}
}

// recordElection stores c in the given field if this replica is joining and the candidate has no history (see
// hasHistory). last is the candidate's last log index. The field is j.voted for a vote, and j.campaigned for the
// replica's own candidacy.
func (j *joiner) recordElection(in *atomic.Pointer[candidacy], last uint64, c candidacy) {
	if j.joining.Load() && !j.hasHistory(last) {
		in.Store(&c)
	}
}

// observeElection is called when an election has been won. It ends the joining state if the winner is the candidate
// without history that this replica backed: such a winner shows that nothing was committed before. Pass j.voted if
// another replica won, and j.campaigned if this one did. For another leader, call it before that leader's first entry
// is stored.
func (j *joiner) observeElection(in *atomic.Pointer[candidacy], winner candidacy) {
	backed := in.Load()
	hasWon := backed != nil && *backed == winner
	if hasWon && j.joining.Load() {
		j.finishJoining("term", winner.term)
	}
}

// observeCommit is called with the commit index and term of a leader. It ends the joining state if the local entry at
// index has that term, which shows that no earlier committed entry is missing. If the marker cannot be cleared, the
// replica stays joining.
func (j *joiner) observeCommit(index, term uint64) {
	if !j.joining.Load() || index == 0 {
		return
	}
	if held, err := j.termAt(index); err != nil || held != term {
		return
	}
	j.finishJoining("index", index, "term", term)
}

// finishJoining ends the joining state, and records that in the marker. The arguments are attributes for the log line.
func (j *joiner) finishJoining(by ...any) {
	j.markerMu.Lock()
	err := j.marker.Joined()
	ended := err == nil && j.joining.Swap(false)
	j.markerMu.Unlock()
	if err != nil {
		j.logger.Error("joining could not be ended", "err", err)
	}
	if !ended {
		return
	}
	j.logger.Info("joined the cluster", by...)
	if j.onJoined != nil {
		j.onJoined()
	}
}

// termAt returns the term of an entry in the log, or of a checkpoint's last entry. A received checkpoint may cover all
// committed entries, and in an idle cluster no log entry follows it.
func (j *joiner) termAt(index uint64) (uint64, error) {
	var entry raft.Log
	err := j.log.GetLog(index, &entry)
	if !errors.Is(err, raft.ErrLogNotFound) {
		return entry.Term, err
	}
	metas, listErr := j.checkpoints.List()
	for _, meta := range metas {
		if meta.Index == index {
			return meta.Term, listErr
		}
	}
	return 0, errors.Join(err, listErr)
}
