package real

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/node"
)

func TestParseLiveFault(t *testing.T) {
	for _, test := range []struct{ text, err string }{
		{text: "kill nodes=leader"},
		{text: "wipe nodes=all mode=abrupt"}, // a plan would have to allow loss
		{text: "wipe nodes=1,2 mode=abrupt"},
		{text: "delete-log nodes=all"},
		{text: "delay nodes=1 to=others delay=1s"},
		{text: "", err: `such as "kill nodes=leader"`},
		{text: "for 5s kill nodes=1", err: `without "at TIME" and "for TIME"`},
		{text: "kil nodes=1", err: `unknown fault "kil": want one of kill, restart`},
		{text: "wipe nodes=1", err: "wipe needs mode=\n  wipe nodes="},
		{text: "kill nodes=4", err: "there is no replica 4"},
		{text: "cut nodes=1 to=4", err: "there is no replica 4"},
		{text: "kill nodes=1\nat 0s for 1s kill nodes=2", err: "is not key=value"},
		{text: "partition nodes=1 until=compacted", err: "need the events of a chaos run"},
		{text: "kill nodes=subject when=vote", err: "need the events of a chaos run"},
		{text: "kill n4", err: "there is no replica 4"},
		{text: "kill n1 nodes=2", err: `"n1" is not key=value`},
		{text: "ring n1", err: `"n1" is not key=value`},
		{text: "cut nodes=1 to=random", err: `"random" is not a replica`},
		{text: "loss nodes=1 to=2 rate=0.5", err: "use delay with jitter=, or corrupt-link"},
		{text: "packet-loss n2", err: "use delay with jitter=, or corrupt-link"},
		{text: "hung-disk nodes=1", err: "cluster chaos --real"},
		{text: "clock nodes=1 skew=1s", err: "cluster chaos --sim"},
	} {
		f, err := parseLiveFault(test.text, 3)
		switch {
		case test.err == "" && (err != nil || textOf(*f) != test.text):
			t.Errorf("%q: got %v, %v", test.text, f, err)
		case test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err)):
			t.Errorf("%q: got the error %v, want %q", test.text, err, test.err)
		}
	}
}

func TestLiveFaultTakesPrintedNames(t *testing.T) {
	for text, want := range map[string]string{
		"cut nodes=n3,1 to=n2":    "cut nodes=1,3 to=2",
		"kill n2":                 "kill nodes=2",
		"kill n1 n2":              "kill nodes=1,2",
		"kill leader":             "kill nodes=leader",
		"wipe mode=abrupt n1,n3":  "wipe nodes=1,3 mode=abrupt",
		"pause random":            "pause nodes=random",
		"cut nodes=random to=all": "cut nodes=random to=all",
	} {
		if f, err := parseLiveFault(text, 3); err != nil || textOf(*f) != want {
			t.Errorf("%q: got %v, %v, want %q", text, f, err, want)
		}
	}
}

func TestPlansHaveNoRandomReplica(t *testing.T) {
	if f, err := parseFaultLine("at 0s for 1s kill nodes=random"); err == nil {
		t.Errorf("a plan has the fault %v", f)
	}
}

func TestRandomChoosesAmongFitReplicas(t *testing.T) {
	all := liveRoles{replicas: 3, leader: 1, running: []int{1, 2, 3}}
	for _, test := range []struct {
		roles       liveRoles
		fault, want string
	}{
		{roles: all, fault: "kill random", want: "1,2,3"},
		{roles: all, fault: "wipe random mode=careful", want: "2,3"},
		{roles: all, fault: "cut random to=n2", want: "1,3"},
		{roles: all, fault: "cut random to=leader", want: "2,3"},
		{roles: all, fault: "cut random to=others", want: "1,2,3"},
		{roles: liveRoles{replicas: 3, running: []int{3}}, fault: "kill random", want: "3"},
		{roles: liveRoles{replicas: 3, running: []int{1, 2}, preferred: []int{2}}, fault: "kill random", want: "2"},
		{roles: liveRoles{replicas: 3}, fault: "kill random", want: ""},
	} {
		f, err := parseLiveFault(test.fault, 3)
		if err != nil {
			t.Fatal(err)
		}
		var chosen []int
		for range 200 {
			chosen = append(chosen, test.roles.random(f)...)
		}
		if got := plan.Listed(chosen...).String(); got != test.want {
			t.Errorf("%s of %+v chooses among %q, want %q", test.fault, test.roles, got, test.want)
		}
	}
	if needsLeader(randomNode) {
		t.Error("a random replica waits for a leader")
	}
}

func TestLiveRolesMeanRunningReplicas(t *testing.T) {
	all := liveRoles{replicas: 5, leader: 4, running: []int{1, 2, 3, 4, 5}}
	oneDown := liveRoles{replicas: 5, leader: 4, running: []int{1, 2, 3, 4}}
	oneSilent := liveRoles{replicas: 3, leader: 1, running: []int{1, 2, 3}, preferred: []int{1, 3}}
	alone := liveRoles{replicas: 3, leader: 1, running: []int{1}}
	for _, test := range []struct {
		roles liveRoles
		who   plan.Who
		want  string
	}{
		{roles: all, who: plan.Follower, want: "5"},
		{roles: all, who: plan.Minority, want: "4,5"},
		{roles: oneDown, who: plan.Follower, want: "1"},
		{roles: oneDown, who: plan.Followers, want: "1,2,3"},
		{roles: oneDown, who: plan.Minority, want: "4"},
		{roles: oneDown, who: plan.All, want: "1,2,3,4,5"},
		{roles: oneSilent, who: plan.Follower, want: "3"},
		{roles: alone, who: plan.Follower, want: ""},
	} {
		if got := plan.Listed(test.roles.resolve(plan.Named(test.who), nil)...).String(); got != test.want {
			t.Errorf("%s of %+v is %q, want %q", test.who, test.roles, got, test.want)
		}
	}
}

// A Live cluster gives every fault a duration, and runs it with the injector of real runs.
func TestLiveKindsLastAndHaveInjectors(t *testing.T) {
	for _, k := range liveKinds {
		if spec, _ := plan.SpecOf(k); spec.Lasting != plan.Lasts || injectors[k] == nil {
			t.Errorf("%s cannot be injected into a Live cluster", k)
		}
	}
}

func TestStatusesBecomeEvents(t *testing.T) {
	status := func(change func(*node.StatusReport)) *node.StatusReport {
		s := &node.StatusReport{State: node.StateRunning, Role: "follower", Term: 2, Round: 5, CheckpointsTaken: 3}
		change(s)
		return s
	}
	base := status(func(*node.StatusReport) {})
	for _, test := range []struct {
		name string
		now  *node.StatusReport
		want []history.Kind
	}{
		{name: "no change", now: base},
		{name: "no answer", want: []history.Kind{history.Stopped}},
		{name: "new term", now: status(func(s *node.StatusReport) { s.Term++ }), want: []history.Kind{history.RoleChanged}},
		{name: "new round", now: status(func(s *node.StatusReport) { s.Round++ }), want: []history.Kind{history.Applied}},
		{name: "diverged", now: status(func(s *node.StatusReport) { s.State = node.StateDiverged }),
			want: []history.Kind{history.Diverged}},
		{name: "installed", now: status(func(s *node.StatusReport) { s.Installed++ }), want: []history.Kind{history.Installed}},
		{name: "checkpoint of a new process", want: []history.Kind{history.Published},
			now: status(func(s *node.StatusReport) { s.Started, s.CheckpointsTaken = time.Unix(1, 0), 1 })},
	} {
		var got []history.Kind
		for _, e := range append(stateChanges(base, test.now), newCheckpoints(base, test.now)...) {
			got = append(got, e.Kind)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}
