package stepcheck

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
)

// durability compares each step that relies on a sync with the data that is synced at that moment.
type durability struct {
	*tally
	synced []*syncedData

	mu sync.Mutex
	// committed is the highest index whose majority was checked.
	committed uint64
	// configurations holds the newest applied configuration, and all later ones that a replica has begun to store. Raft
	// commits by the latest configuration in the leader's log, so a majority in any of them is enough.
	configurations []voterSet
}

// voterSet is the voters of the configuration at a log index.
type voterSet struct {
	index  uint64
	voters []int
}

func startDurability(s *Suite) observer {
	initial := voterSet{index: 1}
	for i := range s.synced {
		initial.voters = append(initial.voters, i+1)
	}
	return &durability{tally: &s.syncs, synced: s.synced, configurations: []voterSet{initial}}
}

func (d *durability) observe(r Replica, step Step) {
	switch s := step.(type) {
	case Storing:
		d.addConfigurations(s.Entries)
	case Compacting:
		d.checkCompaction(r, s.Index)
	case Published:
		d.checkPublished(r, s.Index)
	case Applying:
		d.checkApply(r, s.Index, s.Term)
		if s.Configuration {
			d.forgetConfigurationsBefore(s.Index)
		}
	case Leading:
		// A candidate may ask others before its own vote is on the disk, so that vote is checked only now.
		d.checkVote(r, ballot{s.Term, r.Number()})
	case Requesting:
		if req, ok := s.Request.(*raft.RequestVoteRequest); ok {
			d.checkTerm(r, req.Term, "stands in the election")
		}
	case Responding:
		d.checkResponse(r, s)
	}
}

func (d *durability) syncedBy(r Replica) *syncedData { return d.synced[r.Number()-1] }

// checkApply checks an entry that the replica is about to apply. Raft counts the leader's own copy towards the
// majority, so the leader must have synced it even if enough followers have.
func (d *durability) checkApply(r Replica, index, term uint64) {
	holders, voters, ok := d.hasMajority(index, term)
	if d.isFirstViolation(r, ok) {
		d.recordViolation(r, index, "applies entry %d of term %d, which of the voters %v only %v have synced",
			index, term, voters, holders)
	}
	if d.isFirstViolation(r, d.syncedBy(r).hasEntry(index, term)) {
		d.recordViolation(r, index, "applies entry %d of term %d before it has synced it", index, term)
	}
}

// hasMajority reports whether a majority has synced an entry, or it was checked before. If not, it returns the voters
// of the latest configuration, and those of them that have synced it.
func (d *durability) hasMajority(index, term uint64) (holders, voters []int, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if index <= d.committed {
		return nil, nil, true
	}
	d.committed = index

	for _, set := range d.configurations {
		voters = set.voters
		holders = slices.DeleteFunc(slices.Clone(voters), func(n int) bool {
			return !d.synced[n-1].hasEntry(index, term)
		})
		if len(holders) > len(voters)/2 {
			return nil, nil, true
		}
	}
	return holders, voters, false
}

func (d *durability) addConfigurations(entries []*raft.Log) {
	for _, e := range entries {
		if e.Type == raft.LogConfiguration {
			d.mu.Lock()
			d.configurations = append(d.configurations, voterSet{e.Index, Voters(raft.DecodeConfiguration(e.Data))})
			d.mu.Unlock()
		}
	}
}

func (d *durability) forgetConfigurationsBefore(index uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.configurations = slices.DeleteFunc(d.configurations, func(s voterSet) bool { return s.index < index })
}

func (d *durability) checkResponse(r Replica, s Responding) {
	switch req := s.Request.(type) {
	case *raft.AppendEntriesRequest:
		if resp, ok := s.Response.(*raft.AppendEntriesResponse); ok && resp.Success {
			index, term := req.PrevLogEntry, req.PrevLogTerm
			if n := len(req.Entries); n > 0 {
				index, term = req.Entries[n-1].Index, req.Entries[n-1].Term
			}
			d.checkTerm(r, req.Term, "acknowledges the leader")
			d.checkAcknowledgement(r, index, term)
		}
	case *raft.InstallSnapshotRequest:
		if resp, ok := s.Response.(*raft.InstallSnapshotResponse); ok && resp.Success {
			d.checkAcknowledgement(r, req.LastLogIndex, req.LastLogTerm)
		}
	case *raft.RequestVoteRequest:
		if resp, ok := s.Response.(*raft.RequestVoteResponse); ok && resp.Granted {
			d.checkVote(r, ballot{req.Term, ground.ReplicaOf(req.Addr)})
		}
	}
}

func (d *durability) checkAcknowledgement(r Replica, index, term uint64) {
	if index > 0 && d.isFirstViolation(r, d.syncedBy(r).hasEntry(index, term)) {
		d.recordViolation(r, index, "acknowledges entry %d of term %d before it has synced it", index, term)
	}
}

// checkTerm checks that the replica has synced the term in which it acts.
func (d *durability) checkTerm(r Replica, term uint64, action string) {
	if d.isFirstViolation(r, d.syncedBy(r).hasTerm(term)) {
		d.recordViolation(r, 0, "%s of term %d before it has synced that term", action, term)
	}
}

// checkVote checks a vote that the replica grants, or that it has counted for itself as leader.
func (d *durability) checkVote(r Replica, b ballot) {
	d.checkTerm(r, b.term, "votes in the election")
	d.require(r, d.syncedBy(r).hasVote(b), "votes for node %d in term %d before it has synced that vote",
		b.candidate, b.term)
}

func (d *durability) checkPublished(r Replica, index uint64) {
	newest := r.SyncedCheckpoint()
	d.syncedBy(r).addCheckpoint(newest)
	if d.isFirstViolation(r, index <= newest) {
		d.recordViolation(r, index,
			"publishes the checkpoint of entry %d before it has synced all its files and names", index)
	}
}

// checkCompaction checks that a synced checkpoint covers the log up to the index high, which is about to be deleted.
func (d *durability) checkCompaction(r Replica, high uint64) {
	synced := d.syncedBy(r)
	synced.addCheckpoint(r.SyncedCheckpoint())
	if d.isFirstViolation(r, synced.hasEntry(high, 0)) { // no entry has term 0
		d.recordViolation(r, high, "compacts its log up to entry %d, which no synced checkpoint covers", high)
	}
}
