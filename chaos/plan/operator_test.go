package plan

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestOperatorLines(t *testing.T) {
	const head = "lockstep-plan 1\ntime run=9s quiet=20s window=1s\nreplica 1\nreplica 2\nreplica 3\n"
	const work = "workload name=demo clients=2\n"
	for _, c := range []struct{ lines, parse, sim string }{
		{work + "cluster tls=on", "", "need real processes"},
		{work + "cluster tls=off", "", ""},
		{work + "cluster tls=1", "write on or off", ""},
		{"workload name=demo clients=2 streams=0.5", "", "need real processes"},
		{"workload name=demo clients=2 library=0.5", "", "need real processes"},
		{"workload name=demo clients=2 inspections=5", "", "need real processes"},
		{work + "at 1s corrupt-checkpoint nodes=1 part=tree", "", "part=tree needs --real"},
		{work + "at 1s corrupt-log nodes=1 part=tree", "write one of header, used", ""},
		{work + "at 1s for 1s disk-error nodes=1 op=open mode=always", "", "op=open needs --real"},
		{"workload name=demo clients=2 sessions=0.5", "", ""},
		{work + "at 1s backup nodes=1\nat 2s restore", "", "cannot be injected"},
		{work + "at 1s restore\nat 2s backup nodes=1", "has no backup before it", ""},
		{work + "at 1s for 1s delete-log nodes=1\nat 1s for 1s kill nodes=all", "", "cannot be injected"},
		{work + "at 1s for 1s delete-log nodes=1,2", "allow loss", ""},
		{work + "at 1s for 1s delete-log nodes=1\nat 1s for 1s members nodes=2 mode=demote", "allow loss", ""},
		{work + "at 1s for 1s delete-log nodes=1\nat 1s for 1s wipe nodes=2 mode=careful", "allow loss", ""},
	} {
		says := func(err error, want string) bool {
			return err == nil && want == "" || err != nil && want != "" && strings.Contains(err.Error(), want)
		}
		p, err := Parse(strings.NewReader(head+c.lines+"\n"), "plan")
		if !says(err, c.parse) {
			t.Errorf("%s: got error %v, want %q", c.lines, err, c.parse)
		} else if err == nil && (!says(p.Supports(Sim), c.sim) || p.Supports(Real) != nil) {
			t.Errorf("%s: simulated: %v, want %q; real: %v", c.lines, p.Supports(Sim), c.sim, p.Supports(Real))
		}
	}
}

// A user's command needs a working cluster for most of the time, but must meet a fault whenever it calls.
func TestPlansForACommandLeaveTheClusterWorking(t *testing.T) {
	const run, step = 30 * time.Second, 50 * time.Millisecond
	const recovery = time.Second // after a fault that may have cost the cluster its leader or quorum
	for seed := range uint64(60) {
		p := Generate(seed, Shape{Layer: Real, Command: true, Dense: 6, Replicas: 3 + int(seed%2)*2,
			Time: Time{Run: run, Window: 400 * time.Millisecond}, Cluster: Cluster{Election: 300 * time.Millisecond}})
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		var disrupted, faultless time.Duration
		for now := time.Duration(0); now < run; now += step {
			recent := func(f Fault) bool { return f.For < run && f.At <= now && now < f.End()+recovery }
			if slices.ContainsFunc(p.Faults, func(f Fault) bool { return recent(f) && f.Nodes.Who != Follower }) {
				disrupted += step
			} else if !slices.ContainsFunc(p.Faults, recent) {
				faultless += step
			}
		}
		if disrupted > run/2 || disrupted < run/10 || faultless > run/10 {
			t.Errorf("seed %d: of %v, %v are disrupted and %v have no fault", seed, run, disrupted, faultless)
		}
	}
}
