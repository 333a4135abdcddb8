package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

// archivedCluster is a cluster of processes with an archive's writer, whose requests pass through proxies.
type archivedCluster struct {
	*reader
	client  *node.Client
	session *node.Session
	proxies []string
	writer  *exec.Cmd

	// While holdsLog is set, the next download of a log sends its replica's address to held, and waits for release.
	holdsLog atomic.Bool
	held     chan string
	release  chan struct{}

	acknowledged []node.Response
}

func newArchivedCluster(t *testing.T) *archivedCluster {
	c := &archivedCluster{reader: newReader(t), held: make(chan string, 1), release: make(chan struct{}, 1)}
	up := c.cluster(`up --module kv="$CLONE"/testdata/canister/kv/kv.wasm --data mine --faults --detach`)

	var addresses []string
	for _, found := range regexp.MustCompile(`(?m)^n\d +http://(\S+)`).FindAllStringSubmatch(up, -1) {
		addresses = append(addresses, found[1])
		c.proxies = append(c.proxies, c.startProxy(found[1]))
	}
	c.address = addresses[0]

	var err error
	c.client, err = node.NewClient(node.ClientConfig{Addresses: addresses})
	c.must(err)
	t.Cleanup(c.client.Close)
	c.session, err = c.client.OpenSession(t.Context())
	c.must(err)
	return c
}

func (c *archivedCluster) startProxy(address string) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/backup/log" && c.holdsLog.Swap(false) {
			c.held <- address
			select {
			case <-c.release:
			case <-r.Context().Done():
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	c.t.Cleanup(server.Close)
	return server.URL
}

func (c *archivedCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *archivedCluster) command(args string) *exec.Cmd {
	command := exec.CommandContext(c.t.Context(), "sh", "-c", "exec cluster "+args)
	command.Dir = c.dir
	command.Env = append(c.env, "CLONE="+c.clone)
	command.Stderr = c.t.Output()
	return command
}

func (c *archivedCluster) cluster(args string) string {
	c.t.Helper()
	output, err := c.command(args).Output()
	c.must(err)
	return string(output)
}

func (c *archivedCluster) await(what string, holds func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("still not: %s", what)
		}
	}
}

func (c *archivedCluster) startWriter() {
	c.writer = c.command("backup --follow archive --timeout 3m --node " + strings.Join(c.proxies, ","))
	c.must(c.writer.Start())
}

// killWriter ignores errors: the writer may have been killed already.
func (c *archivedCluster) killWriter() {
	_ = c.writer.Process.Kill()
	_ = c.writer.Wait()
}

// awaitArchive waits until the archive reaches the present. It must have one unbroken history.
func (c *archivedCluster) awaitArchive() {
	c.t.Helper()
	now := time.Now()
	c.await("the archive is up to date", func() bool {
		a, err := archive.Read(c.t.Context(), filepath.Join(c.dir, "archive"))
		if err != nil || len(a.Spans) == 0 {
			return false
		}
		if a.Gaps != nil || a.Corruption != nil {
			c.t.Fatalf("the history is broken: %v %v", a.Gaps, a.Corruption)
		}
		return a.Spans[0].Ended().After(now)
	})
}

func (c *archivedCluster) write(n int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for range n {
		r, err := c.session.Update(ctx, "kv", "put", fmt.Appendf(nil, "k%d=v", len(c.acknowledged)))
		if err != nil || r.Status != fsm.StatusReplied {
			c.t.Fatalf("a write ended with %+v, %v", r, err)
		}
		c.acknowledged = append(c.acknowledged, r)
	}
}

// isolateWithUncommittedRound cuts a leader off while it gets calls, and reports whether its log then has a round that
// no other replica has. A leader steps down soon after it is cut off, so the calls must be under way by then.
func (c *archivedCluster) isolateWithUncommittedRound(leader string) bool {
	status, err := c.client.Status(c.t.Context(), leader)
	c.must(err)
	ctx, stop := context.WithCancel(c.t.Context())
	defer stop()
	go func() {
		for ctx.Err() == nil {
			request, _ := http.NewRequestWithContext(ctx, http.MethodPost,
				"http://"+leader+"/v1/canisters/kv/update/put", strings.NewReader("load=v"))
			if response, err := http.DefaultClient.Do(request); err == nil {
				response.Body.Close()
			}
		}
	}()

	c.cluster("fault partition " + status.Node)
	c.await("the leader has stepped down", func() bool {
		status, err = c.client.Status(ctx, leader)
		return err == nil && status.Role != "leader"
	})
	return status.Raft.Last > status.Raft.Commit
}

// The writer downloads the log of a leader that was isolated just after it had confirmed its leadership. That log ends
// with an uncommitted round, which must not enter the archive.
func TestArchiveUnderFaults(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	c := newArchivedCluster(t)
	c.startWriter()
	defer c.killWriter()
	c.awaitArchive()

	c.await("an isolated leader has had an uncommitted round", func() bool {
		// After an election, a writer may have found the leader's own address, and bypass the proxies.
		c.killWriter()
		c.holdsLog.Store(true)
		c.startWriter()
		c.await("the writer asks for a log", func() bool {
			c.write(1)
			return len(c.held) > 0
		})
		struck := c.isolateWithUncommittedRound(<-c.held)
		c.release <- struct{}{}
		c.write(10)
		c.awaitArchive()
		c.cluster("fault heal")
		return struck
	})

	c.write(10)
	c.killWriter()
	c.cluster("fault kill all --for 1s")
	c.write(10)
	c.startWriter()
	c.write(10)
	c.awaitArchive()
	c.killWriter()
	c.cluster("down")

	calls := c.cluster("replay archive --calls")
	for i, r := range c.acknowledged {
		if !regexp.MustCompile(fmt.Sprintf(`(?m)^%d .*put\("k%d=v"\)`, r.Round, i)).MatchString(calls) {
			t.Errorf("write %d of round %d is not listed", i, r.Round)
		}
	}
	for i := len(c.acknowledged) - 1; i >= 0; i -= 7 {
		r := c.acknowledged[i]
		at := time.Unix(0, r.Time).Format(time.RFC3339Nano)
		out := c.cluster(fmt.Sprintf("restore archive --nodes 1 --to %s --data at%d", at, i))
		if !strings.Contains(out, r.Root) {
			t.Errorf("the root at %s was %s, but: %s", at, r.Root, out)
		}
	}
}
