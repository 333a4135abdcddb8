package stepcheck

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/link"
)

// fakeReplica is replica 1 of three, with an empty disk.
type fakeReplica struct {
	crashed, joining bool
	checkpoint       uint64
	probes           []any
}

func (r *fakeReplica) Number() int                { return 1 }
func (r *fakeReplica) Connected() bool            { return !r.crashed }
func (r *fakeReplica) Look(f func(*ground.Image)) { f(&ground.Image{First: 1}) }
func (r *fakeReplica) SyncedCheckpoint() uint64   { return r.checkpoint }
func (r *fakeReplica) Joining() (bool, uint64)    { return r.joining, 0 }
func (r *fakeReplica) FollowedTerm() uint64       { return 0 }
func (r *fakeReplica) Deliver(req any)            { r.probes = append(r.probes, req) }

// violation returns the text of the violation that the steps reveal, or "". It checks either syncs or rules.
func violation(r Replica, syncs bool, steps ...Step) (text string) {
	s := New(Config{Replicas: 3, SkipSyncs: !syncs, SkipRules: syncs, Record: func(e history.Event) { text += e.Text }})
	for _, step := range steps {
		s.Observe(r, step)
	}
	return text
}

func grant(candidate int, term, lastIndex uint64) Step {
	from := raft.RPCHeader{Addr: []byte(ground.ServerID(candidate))}
	return Responding{Request: &raft.RequestVoteRequest{RPCHeader: from, Term: term, LastLogIndex: lastIndex},
		Response: &raft.RequestVoteResponse{Granted: true}}
}

func follow(term uint64) Step {
	return Responding{Request: &raft.AppendEntriesRequest{Term: term}, Response: &raft.AppendEntriesResponse{Success: true}}
}

// converged returns the step of a replica of the cluster id whose handshake and marker have the given identities.
func converged(id, presented, stored link.Identity) Step {
	own := link.Hello{Cluster: "sim", Rules: link.OldestRules, From: "n1", Holding: link.HoldsRounds,
		Identity: presented, Settled: true,
		Members: []string{"n1", "n2", "n3"}}
	return Converged{Peers: link.NewAcquaintances(own, func(link.Mismatch) {}), Cluster: id, Stored: stored}
}

func TestSteps(t *testing.T) {
	early, late := time.Unix(1, 0), time.Unix(2, 0)
	all := []int{1, 2, 3}
	diverged := &fsm.DivergedError{}
	id, other := link.Identity{1, 15: 2}, link.Identity{3, 15: 2}

	for _, c := range []struct {
		name    string
		replica fakeReplica
		syncs   bool
		steps   []Step
		want    string
	}{
		{name: "synced checkpoint", syncs: true, replica: fakeReplica{checkpoint: 5},
			steps: []Step{Published{Index: 5}, Compacting{Index: 5}}},
		{name: "unsynced checkpoint", syncs: true, steps: []Step{Published{Index: 5}}, want: "publishes the checkpoint"},
		{name: "early compaction", syncs: true, steps: []Step{Compacting{Index: 5}}, want: "compacts its log"},
		{name: "entry on a minority", syncs: true, replica: fakeReplica{checkpoint: 5},
			steps: []Step{Published{Index: 5}, Applying{Index: 5, Term: 1}}, want: "only [1] have synced"},
		{name: "unsynced term", syncs: true, steps: []Step{Leading{Term: 2}}, want: "before it has synced that term"},
		{name: "crashed replica", syncs: true, replica: fakeReplica{crashed: true}, steps: []Step{Leading{Term: 2}}},

		// A replica whose marker is never cleared is never healthy, so no careful wipe strikes, and it never owes an
		// entry. Only its marker shows that it must not vote.
		{name: "first election", replica: fakeReplica{joining: true}, steps: []Step{grant(2, 2, 1)}},
		{name: "vote while joining", replica: fakeReplica{joining: true}, steps: []Step{grant(2, 2, 2)},
			want: "its marker says that it is joining"},
		{name: "second vote", steps: []Step{grant(2, 2, 1), grant(3, 2, 1)}, want: "in which it has voted for node 2"},
		{name: "vote after a loss", steps: []Step{Applied{Index: 5}, DataLost{}, grant(2, 2, 9)},
			want: "had applied entry 5 before it lost its data"},
		{name: "joined too early", steps: []Step{Applied{Index: 5}, DataLost{}, Joined{}}, want: "counts itself as joined"},
		{name: "vote after catching up", replica: fakeReplica{checkpoint: 5},
			steps: []Step{Applied{Index: 5}, DataLost{}, grant(2, 2, 9)}},
		{name: "forgotten term", steps: []Step{grant(2, 3, 1), Starting{}, Started{Term: 2}}, want: "had reached term 3"},
		{name: "quarantine during the start", steps: []Step{grant(2, 3, 1), Starting{}, DataLost{}, Started{Term: 2}}},

		{name: "current leader after a loss", steps: []Step{Applying{Index: 5, Term: 3}, DataLost{}, follow(3)}},
		{name: "deposed leader after a loss", steps: []Step{Applying{Index: 5, Term: 3}, DataLost{}, follow(2)},
			want: "follows a leader of term 2"},

		{name: "strangers refused", steps: []Step{converged(id, id, id)}},
		{name: "wrong identity", steps: []Step{converged(id, other, id)}, want: "presents the cluster identity"},
		{name: "identity not stored", steps: []Step{converged(id, id, link.Identity{})}, want: "has stored the cluster"},

		{name: "confirmed read", steps: []Step{Confirmed{Peer: 2, Sent: late}, Queried{Arrived: late, Voters: all}}},
		{name: "outdated confirmation", steps: []Step{Confirmed{Peer: 2, Sent: early}, Queried{Arrived: late, Voters: all}},
			want: "only [1] have confirmed"},

		{name: "wrong root accepted", steps: []Step{Misattested{}}, want: "attests another root"},
		{name: "no evidence", replica: fakeReplica{crashed: true}, want: "keeps no evidence",
			steps: []Step{Misattested{ApplyErr: diverged, Stopped: true, StopErr: diverged, QueryErr: errors.New("down")}}},
	} {
		got := violation(&c.replica, c.syncs, c.steps...)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got violation %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRestartedVoterIsAskedForASecondVote(t *testing.T) {
	var r fakeReplica
	violation(&r, false, grant(2, 3, 1), Starting{}, Started{Term: 3})
	if len(r.probes) != 1 {
		t.Fatalf("%d probes, want 1", len(r.probes))
	}
	if p := r.probes[0].(*raft.RequestVoteRequest); !IsProbe(p) || p.Term != 3 || ground.ReplicaOf(p.Addr) != 3 {
		t.Errorf("the probe is %+v, want one from node 3 in term 3", p)
	}
}

func TestEmptiedReplicaGetsOutdatedRequests(t *testing.T) {
	var r fakeReplica
	violation(&r, false, Starting{}, Started{}, Applying{Index: 6, Term: 3}, DataLost{}, Starting{}, Started{})
	if len(r.probes) != 2 {
		t.Fatalf("%d probes, want 2", len(r.probes))
	}
	if p := r.probes[0].(*raft.RequestVoteRequest); p.LastLogIndex != 1 {
		t.Errorf("the probe is %+v, want a candidate without history", p)
	}
	if p := r.probes[1].(*raft.AppendEntriesRequest); p.Term != 2 {
		t.Errorf("the probe is %+v, want a leader of term 2", p)
	}
}
