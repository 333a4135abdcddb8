package plant

import (
	"maps"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

func init() {
	maps.Copy(controls, map[string]func() *sim.Seams{
		"grants-handovers": wrapNetwork(func(n node.Network) node.Network { return screen(n, grantHandover) }),
		"votes-for-stale-logs": wrapNetwork(func(n node.Network) node.Network {
			return understates{screen(n, overstateLog)}
		}),
		"acks-own-heartbeats": wrapNetwork(func(n node.Network) node.Network { return acksOwnHeartbeats{n} }),
		"silent-audit": func() *sim.Seams {
			return &sim.Seams{Replays: true, Machine: func(_ int, m node.Machine) node.Machine { return silentAudit{m} }}
		},
	})
}

func wrapNetwork(wrap func(node.Network) node.Network) func() *sim.Seams {
	return func() *sim.Seams {
		return &sim.Seams{Without: []string{durability},
			Network: func(_ int, under node.Network) node.Network { return wrap(under) }}
	}
}

// screened is a network whose incoming requests pass through a function.
type screened struct {
	node.Network
	consumer chan raft.RPC
}

// screen returns a network that delivers the requests for which pass returns true.
func screen(under node.Network, pass func(*raft.RPC) bool) node.Network {
	s := screened{under, make(chan raft.RPC)}
	go func() { // ends with the simulation's process
		for rpc := range under.Consumer() {
			if pass(&rpc) {
				s.consumer <- rpc
			}
		}
	}()
	return s
}

func (s screened) Consumer() <-chan raft.RPC { return s.consumer }

// grantHandover grants every vote that is asked for a transfer of leadership.
func grantHandover(rpc *raft.RPC) bool {
	req, ok := rpc.Command.(*raft.RequestVoteRequest)
	if ok && req.LeadershipTransfer {
		rpc.Respond(&raft.RequestVoteResponse{Term: req.Term, Granted: true}, nil)
		return false
	}
	return true
}

// overstateLog makes every candidate's log look long.
func overstateLog(rpc *raft.RPC) bool {
	if req, ok := rpc.Command.(*raft.RequestVoteRequest); ok && req.LeadershipTransfer {
		longer := *req
		longer.LastLogIndex += 1000
		rpc.Command = &longer
	}
	return true
}

// understates is a network whose candidates for a transfer of leadership report a log of two entries.
type understates struct{ node.Network }

func (u understates) RequestVote(id raft.ServerID, to raft.ServerAddress, req *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) error {
	shorter := *req
	if req.LeadershipTransfer {
		shorter.LastLogIndex = 2
	}
	return u.Network.RequestVote(id, to, &shorter, resp)
}

// acksOwnHeartbeats is a network that answers heartbeats without sending them.
type acksOwnHeartbeats struct{ node.Network }

func (a acksOwnHeartbeats) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	if req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0 {
		*resp = raft.AppendEntriesResponse{Term: req.Term, Success: true}
		return nil
	}
	return a.Network.AppendEntries(id, to, req, resp)
}

// silentAudit is a state machine that skips the rounds of the audit's control, which have no term.
type silentAudit struct{ node.Machine }

func (s silentAudit) Apply(entry *raft.Log) any {
	if entry.Term == 0 {
		return &fsm.RoundResult{}
	}
	return s.Machine.Apply(entry)
}

// None of these bugs does any harm in its run.
func TestBrokenRulesAreFoundWithoutTheirConsequences(t *testing.T) {
	pool := testPool(t)
	header := strings.Replace(shortHeader, "rate=30", "rate=30 queries=0.3", 1)
	for _, c := range []struct{ name, seams, faults, want string }{
		{"vote after a wipe", "grants-handovers", "at 1s for 100ms wipe nodes=follower mode=careful\n",
			"before it lost its data"},
		{"vote without stores", "grants-handovers", "at 1s for 100ms wipe nodes=follower mode=stores\n",
			"before it lost its data"},
		{"second vote", "grants-handovers", "at 1s for 100ms restart nodes=follower\n", "in which it has voted for"},
		{"stale candidate", "votes-for-stale-logs", "at 300ms transfer to=1\nat 1s transfer to=2\n",
			"whose log ends with entry 2"},
		{"unconfirmed read", "acks-own-heartbeats", "", "have confirmed it as leader"},
		{"silent audit", "silent-audit", "", "the memory audit has missed it"},
	} {
		if v := runShort(t, pool, c.seams, header, c.faults); !strings.Contains(v.Sentence, c.want) {
			t.Errorf("%s: want a violation with %q, got %s", c.name, c.want, v.Sentence)
		}
	}
	v := runShort(t, pool, "", header, "at 500ms for 100ms restart nodes=2\nat 2s for 100ms wipe nodes=2 mode=stores\n")
	if v.Judgement != verdict.Agreed {
		t.Error("without a bug:", v.Sentence)
	}
}
