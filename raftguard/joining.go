package raftguard

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// joiner keeps a replica with empty stores out of elections until it holds all committed entries.
//
// The stores may replace lost ones, whose acknowledgements counted towards a majority. A vote for a candidate that
// lacks those entries would lose them permanently. So a joining replica votes only for candidates without history, as
// during bootstrap. It also campaigns only while it has no history: with a partial log, it could be elected by a voter
// that has even less. It has joined once it holds a committed entry of the current leader's term, in its log or at the
// end of a checkpoint. A Marker keeps this state across restarts.
//
// The only member of a cluster need not join. A larger cluster must not hang if its first leader dies before announcing
// a commit. If a candidate without history wins, its whole majority has none, so nothing was committed. The winner and
// its voters have then joined.
//
// A replica that has quarantined its log joins strictly: its cluster is known to have a history, so it grants no votes,
// even to itself.
type joiner struct {
	marker Marker
	logger *slog.Logger
	log    raft.LogStore
	// checkpoints are this replica's.
	checkpoints checkpointLister
	on          atomic.Bool
	// strict: the replica's cluster is known to exist or to have a history. abstaining: the caller has suspended
	// voting.
	strict, abstaining atomic.Bool
	// voted and stood are the newest terms in which the replica, new itself, has voted for another that is new, and has
	// asked for votes.
	voted, stood atomic.Uint64
	// founded is the term in which this replica leads a cluster that begins.
	founded atomic.Uint64
	// initial is Config.InitialIndex.
	initial uint64
	// onJoined, if not nil, is called when the joining has ended.
	onJoined func()
	// marking is held while the marker is changed.
	marking sync.Mutex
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

// strictMarker is a Marker that distinguishes a replica with a quarantined log from a new replica.
type strictMarker interface{ Strictly() (bool, error) }

// checkpointLister is the part of a raft.SnapshotStore that says what is there.
type checkpointLister interface {
	List() ([]*raft.SnapshotMeta, error)
}

// newestOfNew is the last log index of a replica that holds nothing but the cluster's first configuration.
const newestOfNew = 1

func newJoiner(marker Marker, log raft.LogStore, checkpoints checkpointLister, logger *slog.Logger) (*joiner, error) {
	j := &joiner{marker: marker, logger: logger, log: log, checkpoints: checkpoints}
	if marker == nil {
		return j, nil
	}
	on, err := marker.Joining()
	j.on.Store(on)
	if m, ok := marker.(strictMarker); ok && on && err == nil {
		var strict bool
		strict, err = m.Strictly()
		j.strict.Store(strict)
	}
	return j, err
}

// joins notes, for good, that there is a cluster which the replica joins.
func (j *joiner) joins() error {
	j.marking.Lock()
	defer j.marking.Unlock()
	if !j.on.Load() { // a leader was quicker, and nothing would take the mark away again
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

// hasHistory reports whether a replica with this last log index holds more than the cluster began with.
func (j *joiner) hasHistory(last uint64) bool { return last > max(newestOfNew, j.initial) }

// abstains reports whether the replica gives no vote to a candidate with this last log index, which may be itself.
func (j *joiner) abstains(last uint64) bool {
	return j.on.Load() && (j.hasHistory(last) || j.strict.Load() || j.abstaining.Load())
}

// stands reports whether the replica may ask others for their votes, with this last log index.
func (j *joiner) stands(last uint64) bool {
	if !j.abstains(last) {
		return true
	}
	j.logger.Warn("did not stand for election: "+untilJoined, "file", j.marker.String(), "index", last)
	return false
}

// leads reports whether the replica, nil before there is one, may add an entry of a term to its log. One whose
// membership, as far as it has got it back, is of itself alone needs no vote to lead, and would commit entries in the
// place of those that it has lost.
func (j *joiner) leads(r runningRaft, entry *raft.Log) bool {
	if r == nil {
		return false
	}
	switch r.State() { // only a leader adds entries of its own
	case raft.Follower, raft.Candidate:
		return true
	case raft.Shutdown: // it may have led until now
		return false
	}
	if entry.Term == j.founded.Load() {
		return true
	}
	if !j.stands(entry.Index - 1) {
		return false
	}
	j.founded.Store(entry.Term)
	return true
}

// joiningLog is the log of a replica that may be joining: entries that it would add as a leader of its own making are
// refused, at which raft steps down.
type joiningLog struct {
	raft.LogStore
	joiner *joiner
	guard  *installGuard // which knows the replica
}

// StoreLog implements raft.LogStore.
func (l *joiningLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *joiningLog) StoreLogs(entries []*raft.Log) error {
	if l.joiner.on.Load() && len(entries) > 0 && !l.joiner.leads(l.guard.attached(), entries[0]) {
		return errJoining
	}
	return l.LogStore.StoreLogs(entries)
}

// untilJoined is what one can do about a joining replica that a cluster has no majority without.
const untilJoined = "this folder is new and the cluster is not; it votes and leads once a leader has brought it up to date. " +
	"Start the replicas that still have their data"

// errJoining answers a leader that would hand on to a joining replica.
var errJoining = errors.New("the replica's folder is new, and it does not lead before it has everything that is committed")

// withhold answers a candidate that a joining replica must not vote for, and a leader that would hand on to it.
func (j *joiner) withhold(rpc raft.RPC, term uint64) bool {
	if !j.on.Load() {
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
	j.logger.Warn("withheld a vote: "+untilJoined, "file", j.marker.String(), "index", last)
	rpc.Respond(answer, nil)
	return true
}

func rpcHeader() raft.RPCHeader { return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax} }

// note remembers a term in which a candidate with this last log index had the replica's vote: in voted or stood.
func (j *joiner) note(in *atomic.Uint64, last, term uint64) {
	if j.on.Load() && !j.hasHistory(last) {
		in.Store(term)
	}
}

// elected is told the term in which another replica leads, with in voted, or this one, with stood. For another one it
// must be told before that one's first entry is in the log.
func (j *joiner) elected(in *atomic.Uint64, term uint64) {
	if j.on.Load() && in.Load() == term {
		j.joined("term", term)
	}
}

// committed is told a log index that a leader of a term says is committed, and ends the joining when the entry there
// shows that nothing committed before is missing. A marker that can't be removed keeps the replica joining.
func (j *joiner) committed(index, term uint64) {
	if !j.on.Load() || index == 0 {
		return
	}
	if held, err := j.termAt(index); err != nil || held != term {
		return
	}
	j.joined("index", index, "term", term)
}

// joined ends the joining.
func (j *joiner) joined(by ...any) {
	j.marking.Lock()
	err := j.marker.Joined()
	ended := err == nil && j.on.Swap(false)
	j.marking.Unlock()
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

// termAt returns the term of an entry in the log, or of the last entry in a checkpoint: a checkpoint that was sent may
// hold all that is committed, and in a cluster at rest nothing follows it into the log.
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
