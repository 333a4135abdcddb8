package clustertest

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/clustertest/internal/trace"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

const (
	// realCallTimeout bounds the retries of one call to a Cluster.
	realCallTimeout = time.Minute
	// realRate is the number of steps a second of all clients of a Cluster that run a Loop together.
	realRate = 50
)

// Cluster is three replicas in the test's process, with real time, files and loopback ports. Its methods are safe for
// concurrent use, and fail the test if they cannot do their job.
type Cluster struct {
	// URL is the base URL of replica 1's HTTP API, such as http://127.0.0.1:21000. A follower forwards calls.
	URL string
	// Addrs holds the host:port of the HTTP API of replicas 1 to 3. They stay the same after a restart.
	Addrs []string

	t       testing.TB
	run     *execution
	nodes   *nodes
	clients atomic.Int64
	// judged holds the invariants, as PROGRAM.NAME, that a replica has answered.
	judged sync.Map
}

// Start starts a cluster, and returns once the programs are installed. It is for tests that need real time or sockets;
// no seed repeats their failures. Several clusters can run at once. Seeds, Layer, Without and Freeze must be zero.
//
// The cluster stops when the test ends. The test then fails if replicas have disagreed or failed, if a program has
// panicked, or if the model rejects a reply. The model sees all updates, but only the queries of [Cluster.Client],
// which must also see every acknowledged write. Invariants are judged on each replica when it stops.
//
// The leader always calls the methods under //lockstep:every, so a model needs those too.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c, err := newCluster(t, o)
	if err != nil {
		t.Fatalf("clustertest: %v", err)
	}
	t.Cleanup(c.close)
	for replica := 1; replica <= replicas; replica++ {
		c.Restart(replica)
	}
	installer := c.newClient("installer")
	for _, m := range c.run.programs.initial() {
		result := installer.sendInSession(m.Installation())
		if err := errorOf(&result); err != nil {
			t.Fatalf("clustertest: install %s: %v", m.Name, err)
		}
	}
	return c
}

func newCluster(t testing.TB, o Options) (*Cluster, error) {
	switch {
	case childOf != "":
		return nil, errors.New("a simulation would start the cluster again: call Start and Run in separate tests")
	case o.Seeds != 0 || o.Layer != "" || len(o.Without) > 0:
		return nil, errors.New("the options Seeds, Layer and Without apply only to Run")
	case o.Freeze:
		return nil, errors.New("the option Freeze applies only to Run")
	case o.checkRate() != nil:
		return nil, o.checkRate()
	case o.Duration < 0:
		return nil, errors.New("invalid Duration: it is negative")
	}
	ps, err := loadPrograms(t, o.Programs)
	if err != nil {
		return nil, err
	}
	tc := &testCase{Seed: rand.Uint64(), Duration: cmp.Or(o.Duration, defaultDuration), Rate: o.paced(realRate)}
	e := newExecution(t, ps, tc, o.Model)
	e.offers, e.callTimeout, e.journal.judge.origin = needScript|needReplicas, realCallTimeout, time.Now()
	e.journal.stop = func() {} // close reports the failure: the test's goroutine cannot be ended from outside
	c := &Cluster{t: t, run: e}
	if c.nodes, err = newNodes(t.TempDir(), &observer{run: e}); err != nil {
		return nil, err
	}
	e.cluster, c.Addrs = c.nodes, c.nodes.httpAddrs()
	for _, addr := range c.Addrs {
		e.urls = append(e.urls, "http://"+addr)
	}
	c.URL = e.urls[0]

	// Compiling first keeps a large module from running into timeouts.
	compiler := precompile.Compiler{Cache: c.nodes.moduleCache, Modules: ps.all(), Say: func(string) {},
		Kept: precompile.Restore(c.nodes.moduleCache, ps.all())}
	compiler.Compile(t.Context(), "")
	return c, nil
}

// Client returns a new client, which calls the replicas within the process. Its TB is that of Start; replace it in a
// subtest. A call that is retried fails the test if it has no answer after a minute. [Client.Fault] is not available.
func (c *Cluster) Client() *Client {
	return c.newClient("client" + strconv.FormatInt(c.clients.Add(1), 10))
}

func (c *Cluster) newClient(name string) *Client {
	client := c.run.newClient(0, name)
	client.TB = c.t
	return client
}

// Stop stops a replica, numbered from 1 to 3, and keeps its files. It does nothing if the replica is stopped.
func (c *Cluster) Stop(replica int) {
	c.t.Helper()
	c.checkNumber(replica)
	c.judgeInvariants(replica)
	if err := c.nodes.stop(replica); err != nil {
		c.t.Errorf("clustertest: replica %d: %v", replica, err)
	}
}

// Restart starts a replica from its files, after stopping it if it runs. It does not wait for a leader.
func (c *Cluster) Restart(replica int) {
	c.t.Helper()
	c.Stop(replica)
	if err := c.nodes.start(replica); err != nil {
		c.t.Fatalf("clustertest: replica %d: %v", replica, err)
	}
}

func (c *Cluster) checkNumber(replica int) {
	c.t.Helper()
	if replica < 1 || replica > replicas {
		c.t.Fatalf("clustertest: invalid replica %d: want 1 to %d", replica, replicas)
	}
}

// judgeInvariants judges the state of a running replica.
func (c *Cluster) judgeInvariants(replica int) {
	c.t.Helper()
	n := c.nodes.running(replica)
	if n == nil {
		return
	}
	for _, p := range c.run.programs.List {
		for _, name := range c.run.installedVersion(p).Module.Properties.Invariants {
			a, err := n.QueryStale(fsm.Query{Canister: p.Name, Method: name, Arg: []byte(appproperty.Arg)})
			if err != nil || !ran(a.Status) { // the replica has failed, which stop reports, or lags behind the install
				continue
			}
			c.judged.Store(p.Name+"."+name, true)
			if verdict, reason := appproperty.Judge(a.Result); verdict != appproperty.Holds {
				c.t.Errorf("clustertest: replica %d, round %d: property %s", replica, a.Round,
					textfile.Escape(c.run.programs.terms.Render(wording.Property(p.Name+"."+name+" "+reason)), "\n\t"))
			}
		}
	}
}

// requireInvariantsJudged fails the test if no replica has ever answered an invariant.
func (c *Cluster) requireInvariantsJudged() {
	for _, p := range c.run.programs.List {
		for _, name := range c.run.installedVersion(p).Module.Properties.Invariants {
			if _, judged := c.judged.Load(p.Name + "." + name); !judged {
				c.t.Errorf("clustertest: undecided: no replica has answered the property %s.%s", p.Name, name)
			}
		}
	}
}

// close stops the replicas, and reports what the judges have found.
func (c *Cluster) close() {
	for replica := 1; replica <= replicas; replica++ {
		c.Stop(replica)
	}
	c.nodes.close()
	f := cmp.Or(c.run.journal.finish(), c.run.takeFailure())
	c.run.cancel()
	if j := c.run.journal.judge; f != nil {
		head := paragraph(trace.Cut(strings.Split(f.show(c.run.programs.terms), "\n"), maxFailureLines))
		c.t.Errorf("clustertest: %s", joinLines(head, j.lastCalls().Brief(maxLines-len(head))))
	} else if j.hasModel() && j.judged == 0 && !c.t.Failed() && !c.t.Skipped() {
		c.t.Error("clustertest: the model has judged no reply")
	}
	if !c.t.Failed() && !c.t.Skipped() {
		c.requireInvariantsJudged()
	}
}
