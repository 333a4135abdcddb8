package clustertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

func counterWithModel(wrongFrom int) Options {
	return Options{Programs: []Program{{Path: counterPath}},
		Model: func() any { return &counterModel{wrongFrom: wrongFrom} }}
}

// Two clusters run at once. Each keeps its count through a failover and a restart of all replicas.
func TestStart(t *testing.T) {
	for _, name := range []string{"one", "another"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := Start(t, counterWithModel(0))
			c := cluster.Client()
			c.Parallel(3, func(c *Client) { c.Call("increment") })
			old := c.Leader()
			cluster.Stop(old)
			if c.Call("increment"); c.Leader() == old {
				t.Errorf("replica %d leads although it is stopped", old)
			}
			for replica := 1; replica <= 3; replica++ {
				cluster.Stop(replica)
			}
			if err := c.Try("increment").Err(); !errors.Is(err, ErrRefused) {
				t.Errorf("without replicas: %v, want a refusal", err)
			}
			for replica := 1; replica <= 3; replica++ {
				cluster.Restart(replica)
			}
			if cluster.nodes.reads.completed(0) == 0 {
				t.Error("queries need not see the acknowledged writes")
			}
			if n := number(c, c.Call("get")); n != 4 {
				t.Errorf("count %d after the restarts, want 4", n)
			}
		})
	}
}

// The model follows updates that come over HTTP, and sees a repeated message of their session once.
func TestStartServesHTTP(t *testing.T) {
	cluster := Start(t, counterWithModel(0))
	post := func(path string, session uint64) (r node.Response) {
		for r.Status == 0 { // until there is a leader
			request, _ := http.NewRequestWithContext(t.Context(), "POST", cluster.URL+path, nil)
			if session != 0 {
				request.Header.Set("Lockstep-Session", strconv.FormatUint(session, 10))
				request.Header.Set("Lockstep-Sequence", "1")
			}
			response, err := http.DefaultClient.Do(request)
			if err == nil {
				err = errors.Join(json.NewDecoder(response.Body).Decode(&r), response.Body.Close())
			}
			if err != nil || response.StatusCode != http.StatusOK && response.StatusCode < 503 {
				t.Fatal(path, response, err)
			}
		}
		return r
	}
	session := post("/v1/sessions", 0).Session
	for range 2 {
		if r := post("/v1/canisters/counter/update/increment", session); r.ReplyText != "1" {
			t.Errorf("got %+v, want the reply 1", r)
		}
	}
	if c := cluster.Client(); number(c, c.Call("increment")) != 2 {
		t.Error("the client does not see the update")
	}
}

func TestStartFails(t *testing.T) {
	broken := Options{Programs: []Program{{Path: counterPath}, {Path: "testdata/broken.wat"}}}
	twice := func(c *Cluster) { c.Client().Call("increment"); c.Client().Call("increment") }
	for _, c := range []struct {
		name    string
		options Options
		test    func(*Cluster)
		want    string
	}{
		{"wrong reply", counterWithModel(2), twice, `increment\(\) disagrees with the model\n got: "2"\nwant: "3"` +
			`(?s:.*)\n *\d{1,3}\.\d+s  client 0  increment\(\) → "1"`},
		{"idle model", counterWithModel(0), func(*Cluster) {}, "the model has judged no reply"},
		{"invariant", broken, twice, `replica \d, round \d+: property broken.invariant_never trapped`},
		{"assertion", counterWithModel(0), func(c *Cluster) {
			c.Client().Parallel(1, func(c *Client) { c.Fatal("wrong") })
			panic("the test goes on")
		}, `cluster_test.go:\d+: client 1: wrong`},
		{"no majority", counterWithModel(0), func(c *Cluster) {
			c.run.callTimeout = 1
			c.Stop(1)
			c.Stop(2)
			c.Stop(3)
			c.Client().Call("get")
		}, "no answer within 1ns: .*all replicas are stopped"},
		{"no leader", counterWithModel(0), func(c *Cluster) {
			c.run.callTimeout = 1
			c.Stop(1)
			c.Stop(2)
			c.Stop(3)
			c.Client().Leader()
		}, "no answer within 1ns: no replica leads"},
		{"other root", counterWithModel(0), func(c *Cluster) {
			c.nodes.observer.applied(&observed{replica: 2}, nil, &fsm.RoundResult{Round: 1, Root: pagetrie.Hash{1}})
		}, "after round 1 replica 2 has the root 01"},
		{"stale query", counterWithModel(0), func(c *Cluster) {
			c.nodes.reads.completed(1000)
			c.Client().Call("get")
		}, `a linearizable query is stale: counter.get has read round \d+, but round 1000 was complete`},
		{"fault", counterWithModel(0), func(c *Cluster) { c.Client().Fault("kill nodes=1") }, "only Run injects faults"},
		{"replica 4", counterWithModel(0), func(c *Cluster) { c.Stop(4) }, "invalid replica 4"},
		{"seeds", counter(""), twice, "apply only to Run"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got := failuresOf(t, func(t testing.TB) { c.test(Start(t, c.options)) })
			if !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("the failures are %q, want a match of %s", got, c.want)
			}
		})
	}
}

// recorder is a testing.TB that records failures.
type recorder struct {
	testing.TB
	mu       sync.Mutex
	failed   bool
	texts    []string
	cleanups []func()
}

func (r *recorder) Cleanup(f func())                  { r.cleanups = append(r.cleanups, f) }
func (r *recorder) Errorf(format string, args ...any) { r.Error(fmt.Sprintf(format, args...)) }
func (r *recorder) Fatal(args ...any)                 { r.Error(args...); runtime.Goexit() }
func (r *recorder) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }
func (r *recorder) FailNow()                          { r.Fatal() }

func (r *recorder) Error(args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed, r.texts = true, append(r.texts, fmt.Sprint(args...))
}

func (r *recorder) Failed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failed
}

// failuresOf runs a test and its clean-ups, and returns their failures.
func failuresOf(t *testing.T, test func(testing.TB)) string {
	r, returned := &recorder{TB: t}, false
	var wg sync.WaitGroup
	wg.Go(func() { test(r); returned = true })
	if wg.Wait(); !returned && !r.failed {
		t.Error("the test's goroutine has exited without a failure, which makes go test panic")
	}
	for _, f := range slices.Backward(r.cleanups) {
		f()
	}
	return strings.Join(r.texts, "\n")
}
