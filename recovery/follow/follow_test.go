package follow

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

var must = archivetest.Must

// fakeReplica serves the routes that a follower uses. Tests with real replicas are in cmd/cluster.
type fakeReplica struct {
	// mu is held for each request.
	mu sync.Mutex
	*archivetest.Cluster
	address string
	role    string
	leader  string
	// timeAhead is how far the state's time is ahead of the replica's clock.
	timeAhead time.Duration
	// roundTime is how long each round has taken to apply. extras counts the extra backups.
	roundTime time.Duration
	extras    int
	// compacted is the last log index that is gone.
	compacted              uint64
	isIsolated, lacksRoots bool
	// failures counts the next requests of a path that fail, and lags the next statuses that are a round behind.
	failures map[string]int
	lags     int
	// denials has the status with which a path is refused. rules is the cluster's rule set.
	denials map[string]int
	rules   fsm.Rules
	// breaksAfter is the number of rounds after which each download of the log breaks off, or 0.
	breaksAfter int
	// holds counts the requests for a hold.
	holds int
	// onFailure, unless it is nil, runs during each request that fails.
	onFailure func()
}

func (r *fakeReplica) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(request.FormValue(name), 10, 64)
		return n
	}

	if code := r.denials[request.URL.Path]; code != 0 {
		http.Error(w, `{"outcome": "refused", "error": "denied"}`, code)
		return
	}
	if r.failures[request.URL.Path] > 0 {
		r.failures[request.URL.Path]--
		if r.onFailure != nil {
			r.onFailure()
		}
		http.Error(w, `{"outcome": "refused", "error": "busy"}`, http.StatusConflict)
		return
	}

	switch m := r.Mark(); request.URL.Path {
	case "/v1/status":
		if r.lags > 0 {
			r.lags--
			m.Index--
		}
		_ = json.NewEncoder(w).Encode(node.StatusReport{Node: r.address, State: node.StateRunning, Role: r.role,
			Identity: m.Identity.String(), Round: m.Round, Index: m.Index, Root: m.Root.String(), Time: m.Stamp,
			TimeAhead: r.timeAhead.Seconds(), Started: time.Now(), Rules: uint64(r.rules), LeaderHTTP: r.leader,
			RoundsApplied: m.Round, ApplySeconds: float64(m.Round) * r.roundTime.Seconds()})
	case "/v1/members":
		if r.isIsolated {
			w.WriteHeader(http.StatusConflict) // unlike a timeout, it ends the client's retries at once
		}
		fmt.Fprint(w, `{"outcome": "refused", "error": "no quorum"}`)
	case "/v1/roots":
		if root := r.Roots(fsm.RoundNumber(number("from")), 1)[0]; r.lacksRoots {
			fmt.Fprint(w, `{}`)
		} else {
			fmt.Fprintf(w, `{"roots": [{"round": %d, "root": %q}]}`, root.Round, root.Root.String())
		}
	case "/v1/backup":
		if request.FormValue("checkpoint") == "optional" {
			r.extras++
		}
		_, _ = w.Write(r.Backup())
	case "/v1/backup/hold":
		r.holds++
	case "/v1/backup/log":
		r.serveLog(w, number("after"))
	}
}

func (r *fakeReplica) serveLog(w http.ResponseWriter, after uint64) {
	if after < r.compacted && r.role == "leader" {
		http.Error(w, `{"outcome": "refused", "error": "any text"}`, http.StatusGone)
		return
	}
	if after < r.compacted { // as 0.11 does
		http.Error(w, `{"outcome": "refused", "error": "log not found"}`, http.StatusServiceUnavailable)
		return
	}
	send := func(index uint64, data []byte) {
		head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, index), uint32(len(data)))
		_, _ = w.Write(append(head, data...))
	}
	sent := 0
	for _, round := range r.Log {
		if round.Index > after {
			send(round.Index, round.Data)
			if sent++; sent == r.breaksAfter {
				return
			}
		}
	}
	send(r.Mark().Index+1, r.Log[0].Data) // an uncommitted round
	send(0, nil)
}

// rig is a follower of two replicas, which has archived the rounds 2 to 5.
type rig struct {
	*follower
	t             *testing.T
	dir, warnings string
	first, second *fakeReplica
}

func newRig(t *testing.T) *rig {
	state := archivetest.New(t, 1)
	state.IsLive = true
	r := &rig{t: t, dir: t.TempDir(), first: &fakeReplica{Cluster: state, role: "leader"},
		second: &fakeReplica{Cluster: state, role: "follower"}}
	clients := map[string]*node.Client{}
	for _, replica := range []*fakeReplica{r.first, r.second} {
		server := httptest.NewServer(replica)
		t.Cleanup(server.Close)
		replica.address = server.Listener.Addr().String()
		client, err := node.NewClient(node.ClientConfig{Addresses: []string{replica.address}})
		must(t, err)
		t.Cleanup(client.Close)
		clients[replica.address] = client
	}

	config := &Config{Interval: time.Millisecond, Timeout: time.Minute,
		Addresses: func() []string { return []string{r.first.address, r.second.address} },
		Client:    func(address string) (*node.Client, error) { return clients[address], nil },
		OnBase:    func(string, *archive.Received) {},
		Inform:    func(string) {},
		Warn:      func(text string) { r.warnings += text }}
	r.follower = newFollower(archivetest.OpenWriter(t, r.dir), config)
	r.step()
	r.change(func(*rig) { state.RunTo(5) })
	r.step()
	return r
}

// change runs between two requests.
func (r *rig) change(do func(*rig)) {
	r.first.mu.Lock()
	defer r.first.mu.Unlock()
	r.second.mu.Lock()
	defer r.second.mu.Unlock()
	do(r)
}

// step polls once, and waits for any base.
func (r *rig) step() {
	must(r.t, r.poll(r.t.Context()))
	r.startBase(r.t.Context())
	if r.base != nil {
		<-r.base.done
		r.finishBase()
	}
}

func (r *rig) spans() (text string) {
	a, err := archive.Read(r.t.Context(), r.dir)
	must(r.t, err)
	for _, s := range a.Spans {
		text += fmt.Sprintf(" %d-%d", s.Bases[0].Round, s.Last.Round)
	}
	return strings.TrimSpace(text)
}

// fork gives the leader the same identity with another round 3.
func (r *rig) fork() {
	r.first.Cluster = archivetest.New(r.t, 1)
	r.first.Round()
}

func TestHistoryContinuesOnlyWithoutABreak(t *testing.T) {
	for name, c := range map[string]struct {
		event   func(*rig)
		round   int
		spans   string
		warning error
	}{
		"idle": {event: func(*rig) {}, round: 5, spans: "2-5"},
		"election": {event: func(r *rig) { r.first.role, r.second.role = "follower", "leader" },
			round: 9, spans: "2-9"},
		"only a follower has the log": {event: func(r *rig) { r.first.compacted = 14 }, round: 9, spans: "2-9"},
		"no attestation":              {event: func(r *rig) { r.first.AttestsNothing = true }, round: 9, spans: "2-9"},
		"a follower that lags": {event: func(r *rig) {
			r.first.compacted = 14
			r.second.lags = maxAttempts - 1
		}, round: 9, spans: "2-9"},
		"a follower that fails briefly": {event: func(r *rig) {
			r.first.compacted = 14
			r.second.failures = map[string]int{"/v1/status": 2, "/v1/backup/log": 2}
		}, round: 9, spans: "2-9"},
		"a follower that fails for long": {event: func(r *rig) {
			r.first.compacted = 14
			r.second.failures = map[string]int{"/v1/backup/log": maxAttempts}
		}, round: 9, spans: "2-5 9-9", warning: errCompacted},
		"load during the wait": {event: func(r *rig) {
			r.first.compacted = 14
			r.second.failures = map[string]int{"/v1/backup/log": maxAttempts}
			r.second.onFailure = func() { r.second.Round() }
		}, round: 9, spans: "2-5 14-14", warning: errCompacted},
		"only a follower has the root": {event: func(r *rig) { r.first.AttestsNothing, r.first.lacksRoots = true, true },
			round: 9, spans: "2-9"},
		"no record of the root": {event: func(r *rig) {
			r.first.AttestsNothing = true
			r.first.lacksRoots, r.second.lacksRoots = true, true
		}, round: 9, spans: "2-5 9-9", warning: errUnconfirmed},
		"compaction": {event: func(r *rig) { r.first.compacted, r.second.compacted = 14, 14 },
			round: 9, spans: "2-5 9-9", warning: errCompacted},
		"another cluster": {event: func(r *rig) { r.first.Cluster = archivetest.New(r.t, 2) },
			round: 9, spans: "2-5 9-9", warning: errOtherCluster},
		"a shorter log":   {event: (*rig).fork, round: 4, spans: "2-5 4-4", warning: errRewritten},
		"an equal length": {event: (*rig).fork, round: 5, spans: "2-5 5-5", warning: errRewritten},
		"a longer log":    {event: (*rig).fork, round: 9, spans: "2-5 9-9", warning: errRewritten},
		"a fork without attestations": {event: func(r *rig) {
			r.fork()
			r.first.AttestsNothing = true
		}, round: 9, spans: "2-5 9-9", warning: errRewritten},
		"a rotated archive": {event: func(r *rig) { must(r.t, os.Rename(r.dir, r.dir+".old")) },
			round: 9, spans: "9-9", warning: archive.ErrRemoved},
		"a removed history": {event: func(r *rig) {
			folder, _ := r.archive.History()
			must(r.t, os.RemoveAll(folder))
		}, round: 9, spans: "9-9", warning: archive.ErrRemoved},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.change(c.event)
			r.change(func(*rig) { r.first.RunTo(c.round) })
			r.step()

			if got := r.spans(); got != c.spans {
				t.Errorf("the spans are %s, want %s", got, c.spans)
			}
			a, err := archive.Read(t.Context(), r.dir)
			must(t, err)
			if strings.Contains(fmt.Sprint(a.Gaps), "later lost") != (c.warning == errRewritten) {
				t.Errorf("readers are told %q", a.Gaps)
			}
			if (c.warning != nil || r.warnings != "") && !strings.Contains(r.warnings, fmt.Sprint(c.warning)) {
				t.Errorf("the warnings are %q, want %v", r.warnings, c.warning)
			}
		})
	}
}

// A mark would promise that no other leader has acknowledged a call since.
func TestIsolatedLeaderGetsNoMark(t *testing.T) {
	r := newRig(t)
	_, before := r.archive.History()
	r.change(func(*rig) { r.first.isIsolated = true })
	err := r.poll(t.Context())
	if _, after := r.archive.History(); err == nil || after != before {
		t.Errorf("got %v, and the mark %+v", err, after)
	}
}

func TestRunPollsOnceMoreWhenItIsStopped(t *testing.T) {
	r := newRig(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	r.Interval = time.Hour
	r.Inform = func(string) {
		r.change(func(*rig) { r.first.RunTo(9) })
		stop()
	}
	must(t, Run(ctx, r.archive, *r.Config))
	if got := r.spans(); got != "2-9" {
		t.Errorf("the spans are %s", got)
	}
}

func TestCorruptBaseIsReplaced(t *testing.T) {
	r := newRig(t)
	basesAfterCheck := func() []string {
		r.baseChecked = time.Time{} // as after a restart
		r.step()
		return fsutil.Glob(r.dir, "*", "*.backup")
	}

	valid := basesAfterCheck()
	must(t, os.Truncate(valid[0], 100))
	if bases := basesAfterCheck(); len(valid) != 1 || len(bases) != 2 || !strings.Contains(r.warnings, "corrupt") {
		t.Errorf("got %v, then %v, with the warnings %q", valid, bases, r.warnings)
	}
}

func TestWrongClockIsReported(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, 0, time.Hour} {
		r := newRig(t)
		r.change(func(*rig) {
			r.first.Skew = skew
			r.first.RunTo(9)
		})
		r.step()
		if strings.Contains(r.warnings, "off this machine's clock") != (skew != 0) {
			t.Errorf("with a skew of %v, the warnings are %q", skew, r.warnings)
		}
	}
}

// An earlier start would let a time select a state that has later calls.
func TestOnlyBothClocksBackdateAHistory(t *testing.T) {
	for name, c := range map[string]struct {
		skew, ahead time.Duration
		isBackdated bool
	}{
		"a slow writer":         {skew: time.Hour},
		"a slow leader":         {ahead: time.Hour},
		"a stamp in the future": {skew: time.Hour, ahead: time.Hour, isBackdated: true},
	} {
		r := newRig(t)
		r.change(func(*rig) {
			r.first.Skew = c.skew
			r.first.timeAhead = c.ahead
			r.first.RunTo(9)
			r.first.compacted, r.second.compacted = 14, 14
		})
		r.step()

		a, err := archive.Read(t.Context(), r.dir)
		must(t, err)
		if began := a.Spans[1].Began; began.UnixNano() < r.first.Log[8].Stamp != c.isBackdated {
			t.Errorf("%s: the history begins at %v", name, began)
		}
	}
}

func TestRunReplacesAndDeletesAnExpiredBase(t *testing.T) {
	r := newRig(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	r.Keep = time.Millisecond
	r.Warn = func(text string) { t.Log(text) }
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, r.archive, *r.Config) }()

	for deadline := time.Now().Add(time.Minute); r.spans() != "5-5"; time.Sleep(r.Interval) {
		if time.Now().After(deadline) {
			t.Errorf("the spans are still %s", r.spans())
			break
		}
	}
	stop()
	must(t, <-ended)
}

func TestStopDuringTheLastAttemptIsNoGap(t *testing.T) {
	r := newRig(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	r.change(func(*rig) {
		r.first.RunTo(9)
		r.first.compacted = 14
		r.second.failures = map[string]int{"/v1/backup/log": maxAttempts}
		r.second.onFailure = func() {
			if r.second.failures["/v1/backup/log"] == 0 {
				stop()
			}
		}
	})

	if err := r.poll(ctx); err == nil {
		t.Error("the canceled poll has succeeded")
	}
	r.step()
	if got := r.spans(); got != "2-9" {
		t.Errorf("the spans are %s", got)
	}
}
