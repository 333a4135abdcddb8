package sim

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Faults strike during bootstrap: links are cut, replicas start late or lose power, and a minority loses its disks. No
// acknowledged round may be lost, and replicas that kept their disks must be in one cluster. LOCKSTEP_SEEDS=100-200
// runs other seeds.
func TestBootstrapUnderFaults(t *testing.T) {
	from, to := seeds(t, 1, 12)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				f := newBootstrapRun(t, seed, dir)
				f.disturb()
				f.judge()
				f.end()
			})
		})
	}
}

// Replicas that run without faults must form a cluster. If they cannot run, the harness has failed instead.
func TestClusterThatNeverForms(t *testing.T) {
	for _, startErr := range []error{nil, os.ErrPermission} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			f := newBootstrapRun(t, 1, dir)
			f.c.setStartErr(startErr)
			f.c.members[0].setShouldRun(true, false) // a minority
			if f.c.setUp() {
				t.Error("the setup has succeeded")
			}
			f.c.explainer.awaitCapture()
			if harnessFailed := f.c.err != nil; !f.c.hasFailed() || harnessFailed != (startErr != nil) {
				t.Errorf("start error %v: the run has failed: %v, with the harness's error %v", startErr, f.c.hasFailed(), f.c.err)
			}
			f.end()
		})
	}
}

// bootstrapRun is a cluster that has not bootstrapped yet when the faults begin.
type bootstrapRun struct {
	*testing.T
	c        *cluster
	rng      *rand.Rand
	wipes    int
	reported []reported
}

// reported is a round that was acknowledged to a client.
type reported struct {
	identity link.Identity
	round    fsm.RoundNumber
	root     pagetrie.Hash
	index    uint64
}

func newBootstrapRun(t *testing.T, seed uint64, dir string) *bootstrapRun {
	f := &bootstrapRun{T: t, rng: rand.New(rand.NewPCG(seed, 0x666f756e64))}
	text := fmt.Sprintf("lockstep-plan 1\nseed %d\ntime run=20s quiet=10s\nworkload name=demo seed=1 clients=1 rate=1\n", seed)
	replicas := 3 + 2*f.rng.IntN(2)
	for i := range replicas {
		text += fmt.Sprintf("replica %d tracker=compare checkpoint=5000\n", i+1)
	}
	f.wipes = replicas / 2
	o := Options{Dir: dir, Modules: dir}
	if os.Getenv("LOCKSTEP_SIM_LOG") != "" {
		o.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	var err error
	if f.c, err = newCluster(parse(t, text), o); err != nil {
		t.Fatal(err)
	}
	for _, m := range f.c.members {
		go m.supervise()
	}
	return f
}

// disturb injects one fault after another, while clients open sessions in between.
func (f *bootstrapRun) disturb() {
	members := f.c.members
	for range 60 {
		m := members[f.rng.IntN(len(members))]
		switch f.rng.IntN(8) {
		case 0, 1, 2:
			m.setShouldRun(true, false)
		case 3:
			f.crash(m)
		case 4:
			if f.wipes > 0 && f.rng.IntN(3) == 0 {
				f.wipes--
				f.crash(m)
				m.setShouldRun(false, false)
				for m.current() != nil {
					time.Sleep(time.Millisecond)
				}
				m.wipe(plan.Careful)
			}
		default:
			other := members[f.rng.IntN(len(members))]
			both := plan.Listed(m.number, other.number)
			r := ground.RuleOf(&plan.Fault{Kind: plan.Cut, Nodes: both, To: both}, m.c.currentRoles())
			f.c.net.Add(r)
			time.AfterFunc(time.Duration(f.rng.Int64N(int64(4*time.Second))), func() { f.c.net.Remove(r) })
		}
		time.Sleep(time.Duration(f.rng.Int64N(int64(300 * time.Millisecond))))
		f.ask()
	}
	for _, m := range members {
		m.setShouldRun(true, false)
	}
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		f.ask()
	}
}

func (f *bootstrapRun) crash(m *member) {
	m.setShouldRun(false, true)
	m.crash(m.current(), []plan.Power{plan.Kept, plan.Lost, plan.Torn}[f.rng.IntN(3)], 0)
}

// ask makes each current leader apply a round.
func (f *bootstrapRun) ask() {
	for _, m := range f.c.members {
		inc := m.current()
		if inc == nil || !inc.ready() || !m.isLeader() {
			continue
		}
		ctx, cancel := context.WithTimeout(inc.ctx, 200*time.Millisecond)
		a, err := inc.process.Submit(ctx, fsm.Message{Kind: fsm.KindOpenSession})
		cancel()
		if err == nil {
			identity, _ := m.marker().(deviceMarker).Identity()
			f.reported = append(f.reported, reported{identity, a.Round, a.Root, a.Index})
		}
	}
}

// judge checks that every acknowledged round exists.
func (f *bootstrapRun) judge() {
	wiped := 0
	identities := map[link.Identity]int{}
	roots, logs, led := map[reported]bool{}, map[link.Identity]uint64{}, map[link.Identity]bool{}
	for _, m := range f.c.members {
		wiped += m.device.wipes
		identity := m.device.identity
		identities[identity]++
		led[identity] = led[identity] || m.isLeader()
		if inc := m.current(); inc != nil && inc.ready() {
			for _, a := range inc.machine.(node.Machine).Roots(1, 1<<20) {
				roots[reported{identity, a.Round, a.Root, 0}] = true
			}
			inc.disk.Look(func(m *ground.Image) { logs[identity] = max(logs[identity], m.Last()) })
		}
	}
	if len(f.reported) == 0 && wiped == 0 {
		f.Errorf("no client was told anything; replicas by identity: %v", identities)
	}
	if wiped == 0 && len(identities) != 1 {
		f.Errorf("replicas by identity: %v", identities)
	}
	// Without a leader, the end of a log is not known to be committed. It is still there for a new cluster that is
	// imported from it.
	for _, one := range f.reported {
		index := one.index
		if one.index = 0; !roots[one] && !(!led[one.identity] && logs[one.identity] >= index) {
			f.Errorf("a client was told of round %d of cluster %s, and no replica has it; replicas by identity: %v", one.round, one.identity, identities)
		}
	}
	f.Logf("%d replicas, %d wiped, %d rounds told, by identity: %v", len(f.c.members), wiped, len(f.reported), identities)
}

// end waits until nothing of the cluster runs.
func (f *bootstrapRun) end() {
	f.c.record(history.Event{Kind: history.Ended})
	close(f.c.shutdown)
	f.c.stopEarly()
	f.c.reapers.Wait()
	time.Sleep(time.Hour) // what is under way ends in virtual time
}
