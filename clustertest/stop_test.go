package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/node/inprocess"
)

// incrementAnyway makes a request that the end of the Context does not cancel.
func incrementAnyway(c *Client) error {
	r, err := c.HTTPClient().Post(c.URLs()[0]+"/v1/canisters/counter/update/increment", "", nil)
	if err == nil {
		err = r.Body.Close()
	}
	return err
}

// poll makes requests until the Context ends, and pauses after each.
func poll(c *Client, pause time.Duration) {
	for c.Context().Err() == nil {
		_, _ = fetch(c, "GET", c.URLs()[0]+"/v1/canisters/counter/query/get", time.Second)
		time.Sleep(pause)
	}
}

func TestStopEndsTheContextBeforeTheProcess(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		Run(t, counter(layer), func(c *Client) {
			events := make(chan string, 10)
			c.Go("worker", func(c *Client) {
				events <- "starts"
				poll(c, 100*time.Millisecond)
				events <- fmt.Sprint(c.Alive(), incrementAnyway(c))
				time.Sleep(3 * time.Second)
				events <- fmt.Sprint(c.Alive())
			})
			c.Fault("for 2s stop")

			for _, want := range []string{"starts", "true <nil>", "starts", "false"} {
				if got := <-events; got != want {
					c.Errorf("got %q, want %q", got, want)
				}
			}
			if n := number(c, c.Call("get")); n != 1 {
				c.Errorf("%d increments have run", n)
			}
		})
	})
}

func TestStopDrainsHandlers(t *testing.T) {
	Run(t, counter(NoRaft), func(c *Client) {
		url := c.Serve("front", func(c *Client) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_ = incrementAnyway(c)
				time.Sleep(1500 * time.Millisecond)
				fmt.Fprint(w, c.Context().Err(), ", ", r.Context().Err(), ", ", incrementAnyway(c))
			})
		})
		c.Fault("for 3s stop")

		if got, err := fetch(c, "GET", url, time.Minute); got != "context canceled, <nil>, <nil>" {
			c.Errorf("the running handler answers %q, %v", got, err)
		}
		if _, err := fetch(c, "GET", url, time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
			c.Errorf("a new connection gets %v", err)
		}
		time.Sleep(2 * time.Second)
		if got, err := fetch(c, "GET", url, time.Minute); got != "<nil>, <nil>, <nil>" {
			c.Errorf("after the restart: %q, %v", got, err)
		}
	})
}

// signOff tests a worker that must make a last call. Unless it is fixed, it makes that with the Context that has ended.
func signOff(fixed bool) func(*Client) {
	return func(c *Client) {
		var unsent atomic.Bool
		c.Go("worker", func(c *Client) {
			poll(c, 200*time.Millisecond)
			last := func() error { return incrementOverHTTP(c, time.Second) }
			if fixed {
				last = func() error { return incrementAnyway(c) }
			}
			if err := last(); errors.Is(err, context.Canceled) && c.Alive() {
				unsent.Store(true)
			}
		})

		if time.Sleep(defaultDuration); unsent.Load() {
			c.Error("the last call was never sent")
		}
	}
}

func stopOptions() Options {
	return Options{Programs: counter(NoRaft).Programs, Layer: NoRaft, Seeds: 1}
}

func TestStopsAreGenerated(t *testing.T) {
	t.Run("found", func(t *testing.T) {
		mustFail(t, stopOptions(), signOff(false), "never sent", "OUTAGE stop", "IS TOLD TO STOP")
	})
	t.Run("found without HTTP", func(t *testing.T) {
		mustFail(t, stopOptions(), func(c *Client) {
			var wasStopped atomic.Bool
			c.Go("worker", func(c *Client) {
				for ; c.Context().Err() == nil; time.Sleep(200 * time.Millisecond) {
					c.Call("increment")
				}
				wasStopped.Store(c.Alive())
			})
			if time.Sleep(defaultDuration); wasStopped.Load() {
				c.Error("a job is stranded")
			}
		}, "stranded", "OUTAGE stop: after increment")
	})
	t.Run("fixed", func(t *testing.T) { Run(t, stopOptions(), signOff(true)) })
	t.Run("without", func(t *testing.T) {
		o := stopOptions()
		o.Without = []string{"stop"}
		Run(t, o, signOff(false))
	})
}

// The files of testdata/format5 never change.
func TestStoredStopsStillFail(t *testing.T) {
	for dir, test := range map[string]func(*Client){"stop": signOff(false), "end": checkAtTheEnd} {
		t.Run(dir, func(t *testing.T) {
			mustMatch(t, run(t, stopOptions(), test, folders{cases: "testdata/format5/" + dir, reports: t.TempDir()}),
				"IS TOLD TO STOP", "found:  a saved case")
		})
	}
}

func TestFailuresDuringAStop(t *testing.T) {
	// slow is under way when the Context ends.
	slow := func(c *Client) error {
		_, err := fetch(c, "GET", "http://"+inprocess.Host("slow"), time.Hour)
		return err
	}
	for name, tc := range map[string]struct {
		main func(*Client)
		want string // or "" if the stop has caused the failure
	}{
		"quoted":      {main: func(c *Client) { _ = incrementAnyway(c); <-c.Context().Done(); c.Fatal(c.Context().Err()) }},
		"interrupted": {main: func(c *Client) { _ = slow(c); c.Error("the call has failed") }},
		"without a request": {main: func(c *Client) {
			_ = incrementAnyway(c)
			<-c.Context().Done()
			_, _ = connect(c).Holder(c.Context(), "a")
			c.Error("the call has failed")
		}},
		"own": {want: `in the shutdown\n\(the process had been told to stop`, main: func(c *Client) {
			_ = incrementAnyway(c)
			<-c.Context().Done()
			c.Error("in the shutdown")
		}},
		"panic": {want: "panic: in the shutdown", main: func(c *Client) { _ = slow(c); panic("in the shutdown") }},
	} {
		t.Run(name, func(t *testing.T) {
			test := func(c *Client) {
				c.Serve("slow", handlerOf(func(_ http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/" {
						<-r.Context().Done()
					}
				}))
				_, _ = fetch(c, "GET", "http://"+inprocess.Host("slow")+"/up", time.Hour)

				c.Call("get")

				var starts atomic.Int32
				c.Go("worker", func(c *Client) {
					if starts.Add(1) == 1 {
						tc.main(c)
					}
				})
				c.Fault("for 2s stop process=worker")
				time.Sleep(5 * time.Second)
			}
			if tc.want == "" {
				Run(t, counter(NoRaft), test)
			} else {
				mustFail(t, counter(NoRaft), test, tc.want)
			}
		})
	}
}

// endDuringARequest runs a worker whose only request is under way when the test's function returns.
func endDuringARequest(c *Client, after func(*Client, error)) {
	c.Fault("for 10ms late")
	_ = incrementOverHTTP(c, time.Minute)
	c.Go("worker", func(c *Client) { after(c, incrementOverHTTP(c, time.Minute)) })
	time.Sleep(latency / 4)
}

func checkAtTheEnd(c *Client) {
	endDuringARequest(c, func(c *Client, _ error) {
		<-c.Context().Done()
		c.Error("the final check")
	})
}

func TestFailuresAfterTheEnd(t *testing.T) {
	t.Run("unrelated to the interrupted request", func(t *testing.T) {
		onBothLayers(t, func(t *testing.T, layer Layer) { mustFail(t, counter(layer), checkAtTheEnd, "the final check") })
	})

	t.Run("late", func(t *testing.T) {
		mustFail(t, counter(NoRaft), func(c *Client) {
			c.Call("get")
			c.Go("worker", func(c *Client) { time.AfterFunc(50*time.Second, func() { c.Error("much later") }) })
		}, "much later")
	})

	t.Run("late, after an interrupted request", func(t *testing.T) {
		mustFail(t, counter(NoRaft), func(c *Client) {
			endDuringARequest(c, func(c *Client, _ error) {
				<-c.Context().Done()
				time.Sleep(15 * time.Second)
				c.Error("much later")
			})
		}, "much later")
	})

	t.Run("caused by the end of a watch", func(t *testing.T) {
		o := leaseOptions(t)
		o.Layer, o.Seeds = NoRaft, 1
		Run(t, o, func(c *Client) {
			c.Go("worker", func(c *Client) {
				for holder, err := range connect(c).WatchHolder(c.Context(), "a") {
					if err != nil || holder != "" {
						break
					}
				}
				c.Error("the wait has failed")
			})
			time.Sleep(time.Minute)
		})
	})

	t.Run("caused by the end of another process", func(t *testing.T) {
		Run(t, counter(NoRaft), func(c *Client) {
			url := c.Serve("sink", handlerOf(func(http.ResponseWriter, *http.Request) {}))
			endDuringARequest(c, func(c *Client, _ error) {
				<-c.Context().Done()
				if _, err := c.HTTPClient().Get(url); err != nil {
					c.Error("the flush has failed")
				}
			})
		})
	})

	t.Run("caused by the end", func(t *testing.T) {
		ts := newTestTester(t, counter(NoRaft), func(c *Client) {
			endDuringARequest(c, func(c *Client, err error) {
				if err != nil {
					c.Error("the call has failed")
				}
			})
		})
		if err := ts.runAll(); err != nil || !strings.Contains(strings.Join(ts.logs, ""), "the call has failed") {
			t.Error(err, ts.logs)
		}
	})
}
