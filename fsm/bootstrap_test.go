package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// plainLog uses sessions, limits, calls and changes of canisters, and no bootstrap entry.
func plainLog(t *testing.T) []Message {
	return []Message{{Kind: KindOpenSession}, install(t, "kv"), {Kind: KindInstall, Canister: "p", Module: puppet(t, heartbeat)},
		{Kind: KindUpdate, Session: 1, Sequence: 1, Canister: "kv", Method: "put", Arg: []byte("a=1")}, run("p", call{to: 1, method: "add", arg: "n=1", onReply: replyArg}.script()),
		{Kind: KindUpdate, Session: 1, Sequence: 2, Canister: "nowhere", Method: "put"}, limits("p", "Fuel=50000000"), run("p", trap),
		change(KindStop, "kv"), limits("", "Sessions=5")}
}

// A log without a bootstrap entry keeps the root that release 5eaa3a7 gave it.
func TestALogWithoutACharterKeepsItsRoot(t *testing.T) {
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	for _, m := range plainLog(t) {
		r.one(m)
	}
	r.rest()
	if got := r.Latest(); got.Round != plainRounds || got.Root.String() != plainRoot {
		t.Errorf("round %d has root %s, want round %d and root %s", got.Round, got.Root, plainRounds, plainRoot)
	}
	if s := r.Status(); s.Rules != Rules1 || s.Cluster != (ClusterIdentity{}) {
		t.Errorf("rules %d, cluster %s", s.Rules, s.Cluster)
	}
	if version := r.tableVersion(); version != plainTable {
		t.Errorf("table version %d", version)
	}
}

// The root that release 5eaa3a7 computes for plainLog.
const (
	plainRounds = 10
	plainRoot   = "3259f262370fe80f4c33d7dd7ad93ef350908e994fcf08ccb9bc1433c84f87b8"
)

// tableVersion is that of the state table of a new checkpoint.
func (r *replica) tableVersion() uint64 {
	r.t.Helper()
	r.checkpoint()
	c, err := snapshot.FromReader(r.openNewest())
	if err != nil {
		r.t.Fatal(err)
	}
	defer c.Close()
	version, err := tableVersion(c.Table)
	if err != nil {
		r.t.Fatal(err)
	}
	return version
}

// The first identity wins, and the rule set only increases. Limits can be set only in the very first round.
func TestCharters(t *testing.T) {
	first, second := ClusterIdentity{1}, ClusterIdentity{2}
	for _, test := range []struct {
		name   string
		log    []Message
		rules  Rules
		limits Limits
	}{
		{"a new cluster under the oldest rules", []Message{Charter{Cluster: first, Rules: Rules1}.Message()}, Rules1, defaultLimits(Rules1)},
		{"a new cluster under newer ones", []Message{Charter{Cluster: first, Rules: Rules2}.Message()}, Rules2, defaultLimits(Rules2)},
		{"one that moves on", []Message{Charter{Cluster: first, Rules: Rules1}.Message(), Charter{Cluster: second, Rules: Rules2}.Message()}, Rules2, defaultLimits(Rules1)},
		{"one that is told of older rules", []Message{Charter{Cluster: first, Rules: Rules2}.Message(), Charter{Cluster: second, Rules: Rules1}.Message()}, Rules2, defaultLimits(Rules2)},
		{"one with a history", []Message{{Kind: KindOpenSession}, Charter{Cluster: first, Rules: Rules2}.Message()}, Rules2, defaultLimits(Rules1)},
	} {
		r := newReplica(t, Config{})
		for _, m := range test.log {
			wantStatus(t, r.one(m), StatusReplied)
		}
		for _, r := range []*replica{r, r.restored(Config{})} {
			if s := r.Status(); s.Rules != test.rules || s.Cluster != first || r.Limits() != test.limits {
				t.Errorf("%s: rules %d, cluster %s, limits %+v", test.name, s.Rules, s.Cluster, r.Limits())
			}
		}
		if version := r.tableVersion(); version != bootstrapTable {
			t.Errorf("%s: table version %d", test.name, version)
		}
	}
}

// A canister keeps the rules of the round that installed its module, also after a restart.
func TestACanisterKeepsItsRules(t *testing.T) {
	r := puppets(t, "a", "b", "c")
	want := func(r *replica, when string, a, b, c Rules) {
		t.Helper()
		for i, want := range []Rules{a, b, c} {
			if got := r.state.canister(CanisterID(i + 1)); got.Rules != want {
				t.Errorf("%s: canister %s has rules %d, want %d", when, got.Name, got.Rules, want)
			}
		}
	}
	before := r.state.canister(1).hash
	wantStatus(t, r.one(Charter{Cluster: testBootstrap.Cluster, Rules: Rules3}.Message()), StatusReplied)
	if r.state.canister(1).hash != before {
		t.Error("the charter has changed a canister")
	}
	wantStatus(t, r.one(testBootstrap.Message()), StatusReplied) // this one adds cycles and settings
	want(r, "after the charter", Rules1, Rules1, Rules1)
	wantStatus(t, r.one(Message{Kind: KindUpgrade, Canister: "b", Module: puppet(t, "")}), StatusReplied)
	wantStatus(t, r.one(Message{Kind: KindReinstall, Canister: "c", Module: puppet(t, "")}), StatusReplied)
	wantStatus(t, r.one(limits("a", "Fuel=1000000")), StatusReplied)
	want(r, "after upgrade and reinstallation", Rules1, NewestRules, NewestRules)
	restored := r.restored(Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	want(restored, "restored", Rules1, NewestRules, NewestRules)
	if r.Latest() != restored.Latest() {
		t.Errorf("roots %v and %v", r.Latest(), restored.Latest())
	}
}

// An unknown rule set stops the machine. It neither reports the log as corrupt nor computes a state.
func TestUnknownRulesStopTheMachine(t *testing.T) {
	r := newReplica(t, Config{})
	before := r.Latest()
	round := &Round{Messages: []Message{Charter{Cluster: ClusterIdentity{1}, Rules: NewestRules + 1}.Message()}}
	data, err := round.Encode()
	if err != nil {
		t.Fatal(err)
	}
	err, _ = r.Apply(&raft.Log{Index: 1, Data: data}).(error)
	want := fmt.Sprintf("rule set has version %d, this program reads versions 1 to %d", NewestRules+1, NewestRules)
	if !snapshot.IsOtherVersion(err) || !strings.Contains(err.Error(), want) {
		t.Fatalf("error %v, want one of another version", err)
	}
	if r.Stopped() == nil || r.Latest() != before {
		t.Errorf("stopped: %v, at %v", r.Stopped(), r.Latest())
	}
}

// Release 5eaa3a7 must stop at a bootstrap entry, instead of skipping it as an unknown message. It can read every other
// round.
func TestRoundsWithACharterHaveAVersionOfTheirOwn(t *testing.T) {
	plain, err := sampleRound().Encode()
	if err != nil || plain[4] != 2 {
		t.Errorf("version %d, error %v", plain[4], err)
	}
	round := &Round{Messages: []Message{Charter{Cluster: ClusterIdentity{1}, Rules: Rules3}.Message()}}
	data, err := round.Encode()
	if err != nil || data[4] != 3 {
		t.Errorf("with a charter: version %d, error %v", data[4], err)
	}
	if got, err := DecodeRound(data); err != nil || !bytes.Equal(got.Messages[0].Arg, round.Messages[0].Arg) {
		t.Errorf("read back %+v, error %v", got, err)
	}
	for _, data := range [][]byte{plain, data} {
		data[4] ^= 2 ^ 3
		if _, err := DecodeRound(data); err == nil {
			t.Errorf("a round under the other version is read")
		}
	}
}
