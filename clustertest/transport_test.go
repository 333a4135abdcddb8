package clustertest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// fetch makes a request with a timeout, and returns the body of a response with status 200.
func fetch(c *Client, verb, url string, timeout time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(c.Context(), timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, verb, url, nil)
	if err != nil {
		return "", err
	}
	r, err := c.HTTPClient().Do(request)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()

	body, err := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", r.Status, body)
	}
	return string(body), err
}

// incrementOverHTTP makes one attempt, without a session.
func incrementOverHTTP(c *Client, timeout time.Duration) error {
	_, err := fetch(c, "POST", c.URLs()[0]+"/v1/canisters/counter/update/increment", timeout)
	return err
}

func handlerOf(f http.HandlerFunc) func(*Client) http.Handler {
	return func(*Client) http.Handler { return f }
}

// Each outage lasts 3 s, and the worker waits for 1 s.
func TestEachKindOfOutage(t *testing.T) {
	const never = "never returns"
	cases := []struct {
		kind, result string
		// during and after are the increments that have run at 2 s and at 5 s.
		during, after, starts int
	}{
		{kind: "refuse", result: "connection refused", starts: 1},
		{kind: "late", result: "deadline exceeded", after: 1, starts: 1},
		{kind: "lose-replies", result: "connection reset", during: 1, after: 1, starts: 1},
		{kind: "cut-after", result: "deadline exceeded", during: 1, after: 1, starts: 1},
		{kind: "crash-after", result: never, during: 1, after: 1, starts: 2},
		{kind: "cut-crash", result: "deadline exceeded", starts: 2},
		{kind: "freeze", result: "<nil> after 3s", during: 1, after: 1, starts: 1},
	}
	onBothLayers(t, func(t *testing.T, layer Layer) {
		Run(t, counter(layer), func(c *Client) {
			for _, tc := range cases {
				var starts atomic.Int32
				var result atomic.Value
				result.Store(never)
				c.Go(tc.kind, func(c *Client) {
					if starts.Add(1) == 1 {
						time.Sleep(time.Second)
						began := time.Now()
						err := incrementOverHTTP(c, time.Second)
						result.Store(fmt.Sprint(err, " after ", time.Since(began).Round(time.Second)))
					}
				})
				c.Fault(fmt.Sprintf("for 3s %s process=%[1]s call=Increment", tc.kind))

				before := number(c, c.Call("get"))
				time.Sleep(3 * time.Second)
				during := number(c, c.Call("get")) - before
				time.Sleep(3 * time.Second)
				after := number(c, c.Call("get")) - before

				got := result.Load().(string)
				if !strings.Contains(got, tc.result) || during != tc.during || after != tc.after ||
					int(starts.Load()) != tc.starts {
					c.Errorf("got %q, %d and %d increments and %d starts, want %+v", got, during, after, starts.Load(), tc)
				}
			}
		})
	})
}

func TestCrashedFrontEndIsDownUntilItsRestart(t *testing.T) {
	Run(t, counter(NoRaft), func(c *Client) {
		var cleanups atomic.Int32
		url := c.Serve("Front", func(c *Client) http.Handler {
			c.Cleanup(func() {
				if cleanups.Add(1) == 1 {
					c.Error("a crashed process cannot fail the test")
				}
			})
			requests := 0
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				requests++
				fmt.Fprint(w, requests, incrementOverHTTP(c, time.Minute))
			})
		})
		expect := func(want string, wantErr error) {
			c.Helper()
			if got, err := fetch(c, "GET", url, time.Minute); got != want || !errors.Is(err, wantErr) {
				c.Errorf("got %q and %v, want %q and %v", got, err, want, wantErr)
			}
		}

		expect("1 <nil>", nil)
		expect("2 <nil>", nil)
		restart := c.Fault("crash-after")
		expect("", syscall.ECONNRESET)
		time.Sleep(time.Minute)
		expect("", syscall.ECONNREFUSED)

		restart()
		time.Sleep(time.Second)
		expect("1 <nil>", nil)
		if n := cleanups.Load(); n != 1 {
			c.Errorf("%d clean-ups have run", n)
		}
	})
}

// ticks sends a numbered line each second.
func ticks(w http.ResponseWriter, r *http.Request) {
	for i := 1; r.Context().Err() == nil; i++ {
		fmt.Fprintln(w, i)
		w.(http.Flusher).Flush()
		time.Sleep(time.Second)
	}
}

func TestOutagesBeginInsideAStream(t *testing.T) {
	Run(t, counter(NoRaft), func(c *Client) {
		c.Call("get")
		r, err := c.HTTPClient().Get(c.Serve("ticks", handlerOf(ticks)) + "/events/7")
		if err != nil {
			c.Fatal(err)
		}
		defer r.Body.Close()
		lines := bufio.NewScanner(r.Body)
		expect := func(line int, after time.Duration) {
			c.Helper()
			began := time.Now()
			lines.Scan()
			if took := time.Since(began).Round(time.Second); lines.Text() != strconv.Itoa(line) || took != after {
				c.Fatalf("got %q after %v, want %d after %v", lines.Text(), took, line, after)
			}
		}

		expect(1, 0)
		expect(2, time.Second)
		c.Fault("for 2s cut-after call=/events")
		expect(3, 3*time.Second)
		expect(4, 0)

		c.Fault("lose-replies")
		for lines.Scan() {
		}
		if !errors.Is(lines.Err(), syscall.ECONNRESET) {
			c.Errorf("the stream has ended with %v", lines.Err())
		}
	})
}

func TestOutageBeginsAtTheEndOfALongWait(t *testing.T) {
	Run(t, counter(NoRaft), func(c *Client) {
		c.Call("get")
		url := c.Serve("slow", handlerOf(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Minute) }))
		if _, err := fetch(c, "GET", url, time.Hour); err != nil {
			c.Fatal(err)
		}

		c.Parallel(2, func(c *Client) {
			if c.ID == 1 {
				time.Sleep(30 * time.Second)
				c.Fault("for 1s lose-replies")
			} else if _, err := fetch(c, "GET", url, time.Hour); !errors.Is(err, syscall.ECONNRESET) {
				c.Errorf("the wait has ended with %v", err)
			}
		})
	})
}

// A follower forwards the stream. Each line is sent only once the one before has its answer.
func TestStreamOfMessages(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := counter(layer)
		o.Model = func() any { return new(counterModel) }
		Run(t, o, func(c *Client) {
			for i, url := range c.URLs() {
				c.Fault("for 10ms late")
				body, send := io.Pipe()
				r, err := c.HTTPClient().Post(url+"/v1/messages", "", body)
				if err != nil {
					c.Fatal(err)
				}

				answers := bufio.NewScanner(r.Body)
				for _, line := range []string{`"method":"increment"`, `"method":"get","query":true`} {
					fmt.Fprintf(send, `{"canister":"counter",%s}`+"\n", line)
					if answers.Scan(); !strings.Contains(answers.Text(), fmt.Sprintf(`"reply_text":"%d"`, i+1)) {
						c.Fatalf("%s has answered %q: %v", url, answers.Text(), answers.Err())
					}
				}

				send.Close()
				if answers.Scan() || answers.Err() != nil {
					c.Errorf("the stream has ended with %q and %v", answers.Text(), answers.Err())
				}
			}
			c.Call("get")
		})
	})
}

// staleModel is wrong only about queries.
type staleModel struct{ counterModel }

func (*staleModel) Get() string { return "7" }

func TestModelJudgesCallsOverHTTP(t *testing.T) {
	withoutShrinking(t)
	for name, tc := range map[string]struct {
		model      func() any
		path, want string
	}{
		"update": {model: func() any { return &counterModel{wrongFrom: 1} }, path: "update/increment", want: "increment"},
		"query":  {model: func() any { return new(staleModel) }, path: "query/get", want: `get(?s).* +client 0 +get`},
		"stale":  {model: func() any { return new(staleModel) }, path: "query/get?consistency=stale", want: "get"},
	} {
		t.Run(name, func(t *testing.T) {
			onBothLayers(t, func(t *testing.T, layer Layer) {
				o := counter(layer)
				o.Model = tc.model
				mustFail(t, o, func(c *Client) {
					for c.Loop() {
						_, _ = fetch(c, "POST", c.URLs()[1]+"/v1/canisters/counter/"+tc.path, time.Second)
					}
				}, "^"+tc.want, "disagrees with the model", "in the order of the log")
			})
		})
	}
}

func TestRequestAboutTheClusterNeedsReplicas(t *testing.T) {
	test := func(c *Client) {
		c.Fault("for 1s late")
		c.Call("increment")
		for _, path := range []string{"/v1/status", "/v1/cluster", "/v1/members", "/v1/logs", "/metrics", "/"} {
			if _, err := fetch(c, "GET", c.URLs()[2]+path, time.Minute); err != nil {
				c.Errorf("%s: %v", path, err)
			}
		}
	}
	t.Run("both", func(t *testing.T) { Run(t, counter(""), test) })
	t.Run("noraft", func(t *testing.T) { mustFail(t, counter(NoRaft), test, "its Layer cannot be NoRaft") })
}

func TestURLsAndHTTPClientUnderStart(t *testing.T) {
	c := Start(t, Options{Programs: []Program{{Path: counterPath}}}).Client()
	c.URLs()[0] = "changed"
	c.HTTPClient().Timeout = time.Nanosecond

	for _, url := range c.URLs() {
		if text, err := fetch(c, "GET", url+"/v1/status", time.Minute); !strings.Contains(text, `"node"`) {
			t.Errorf("%s has answered %q: %v", url, text, err)
		}
	}
}
