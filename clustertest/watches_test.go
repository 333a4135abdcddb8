package clustertest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

// withWatches has a process with equal and distinct watches, and one that takes the locks. Only time frees them.
func withWatches(c *Client) {
	c.Go("watcher", func(c *Client) {
		q := connect(c)
		for _, lock := range []string{"a", "a", "b"} {
			go func() {
				for range q.WatchHolder(c.Context(), lock) {
				}
			}()
		}
		<-c.Context().Done()
	})
	c.Go("owner", func(c *Client) {
		q := connect(c)
		for turn := 0; c.Context().Err() == nil; turn++ {
			_, _ = q.Acquire(c.Context(), "a", fmt.Sprint("owner", turn))
			_, _ = q.Acquire(c.Context(), "b", "owner")
			time.Sleep(time.Duration(1+turn%2*5) * time.Second)
		}
	})
	time.Sleep(2 * defaultDuration)
}

// withCrowdOfWatches has watches of several processes, which one change wakes together, and which must be paced.
func withCrowdOfWatches(c *Client) {
	for _, name := range []string{"ann", "bob", "cy"} {
		c.Go(name, func(c *Client) {
			q := connect(c)
			for range 20 {
				go func() {
					for range q.WatchHolder(c.Context(), "a") {
					}
				}()
			}
			<-c.Context().Done()
		})
	}

	q := connect(c)
	for range 4 {
		time.Sleep(1500 * time.Millisecond)
		for range 5 {
			_, _ = q.Acquire(c.Context(), "a", "owner")
			time.Sleep(10 * time.Millisecond)
			_ = q.Release(c.Context(), "a", "owner")
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// One round answers all first polls at one instant. The crash at one reply must not race with the other answers.
func TestCrashAmongWatchesRepeats(t *testing.T) {
	const watches = 50
	ts := newTestTester(t, leaseOptions(t), func(c *Client) {
		c.Go("ann", func(c *Client) {
			q := connect(c)
			for range watches {
				go func() {
					for range q.WatchHolder(c.Context(), "a") {
					}
				}()
			}
			<-c.Context().Done()
		})
		time.Sleep(500 * time.Millisecond)
	})

	for range 20 {
		crash := outage.Outage{Kind: outage.CrashAfter, Process: "ann", Call: "Holder", For: time.Second}
		tc := ts.generateNoRaft(7).withOutages([]outage.Outage{crash})
		o := ts.runCase(t.Context(), tc)
		if !o.passes() || len(o.outages()) != 1 {
			t.Fatalf("got the failure %+v and the outages %v, want only the crash", o.Failure, o.outages())
		}
		if judged := o.Service.Watches.Judged; judged != watches {
			t.Fatalf("%d polls were judged, want %d", judged, watches)
		}
	}
}

// TestWatchesUnderFaults is also run with the defects of TestDefectsOfWatchesAreFound. It has no model, so that only
// the judge of watches can find them.
func TestWatchesUnderFaults(t *testing.T) {
	withoutShrinking(t)
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := leaseOptions(t)
		o.Layer, o.Seeds, o.Model = layer, 4, nil
		if err := run(t, o, withWatches, folders{cases: t.TempDir(), reports: t.TempDir()}); err != nil {
			t.Fatal(err)
		}
	})
}

func TestDefectsOfWatchesAreFound(t *testing.T) {
	longtest.Require(t, "builds this test binary again for each defect")
	const hub = "node/watch/"
	onBoth := func(text string) string { return `(?s)FAIL: \w+/noraft.*` + text + `.*FAIL: \w+/simulated.*` + text }
	for name, tc := range map[string]struct {
		edit overlay.Edit
		want string
	}{
		"a poll gets a cached answer that is too old": {want: onBoth(`fixed.Holder \["\w"\] went back`),
			edit: overlay.Edit{File: hub + "waiter.go", From: "case isNew && w.isServed():",
				To: "case isNew && e.hasResult:"}},
		"a change wakes no poll": {want: onBoth(`fixed.Holder \["\w"\] missed a lasting change`),
			edit: overlay.Edit{File: hub + "entry.go", From: "announce(&e.changed)", To: ""}},
		"an expiry causes no round": {want: `(?s)FAIL: \w+/noraft.*missed a lasting change`,
			edit: overlay.Edit{File: hub + "entry.go", From: "r.source.Advance()", To: ""}},
	} {
		t.Run(name, func(t *testing.T) { mustMatch(t, runWithDefect(t, "TestWatchesUnderFaults", tc.edit), tc.want) })
	}
}

// The model's leases never end, so it must reject the answer that only time has changed.
func TestTheModelJudgesAnswersOfWatches(t *testing.T) {
	withoutShrinking(t)
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := leaseOptions(t)
		o.Layer, o.Seeds, o.Without = layer, 1, []string{"clock"}
		o.Model = func() any { return eternalLeases{newLeaseModel()} }
		mustFail(t, o, func(c *Client) {
			q := connect(c)
			_, _ = q.Acquire(c.Context(), "a", "ann")
			for holder := range q.WatchHolder(c.Context(), "a") {
				if holder == "" {
					break
				}
			}
		}, `Holder\("a"\) disagrees with the model`, `want: "ann"`)
	})
}

type eternalLeases struct{ *leaseModel }

func (m eternalLeases) Holder(_ Call, lock string) string { return m.leases[lock].Owner }

func TestTheOrderOfAMapGetsAWarning(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	test := func(c *Client) {
		for _, query := range []string{"Unsorted", "Sorted"} {
			c.Go(query, func(c *Client) {
				var answer struct{ Token string }
				for c.Context().Err() == nil {
					body, _ := fetch(c, "GET", c.URLs()[0]+"/v2/json/tags/watch/"+query+"?seen="+answer.Token, time.Minute)
					_ = json.Unmarshal([]byte(body), &answer) // after a failure, the token stays
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		for range 30 {
			c.Call("Visit")
			time.Sleep(time.Second)
		}
	}

	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := Options{Programs: []Program{{Path: "testdata/tags"}}, Layer: layer, Seeds: 1}
		if childOf == t.Name() {
			serve(t, o, test)
		}
		ts := newTestTester(t, o, test)
		if err := ts.runAll(); err != nil {
			t.Fatal(err)
		}
		logs := strings.Join(ts.logs, "\n")
		if !strings.Contains(logs, "warning: a watch of tags.Unsorted got") || strings.Contains(logs, "tags.Sorted") {
			t.Errorf("got the logs:\n%s", logs)
		}
	})
}
