package clustertest

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
)

// countInBackground tests a front end that answers at once. Unless it is fixed, it increments only after that.
func countInBackground(fixed bool) func(*Client) {
	return func(c *Client) {
		url := c.Serve("front", func(c *Client) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if !fixed {
					go incrementOverHTTP(c, time.Minute)
				} else if err := incrementOverHTTP(c, time.Minute); err != nil {
					w.WriteHeader(http.StatusBadGateway)
				}
			})
		})

		acknowledged := 0
		for c.Loop() {
			if _, err := fetch(c, "POST", url+"/count", time.Second); err == nil {
				acknowledged++
			}
		}
		time.Sleep(time.Second)
		if n := number(c, c.Call("get")); n < acknowledged {
			c.Errorf("%d of %d increments are lost", acknowledged-n, acknowledged)
		}
	}
}

func TestOutagesShrinkAndAreSaved(t *testing.T) {
	f := folders{cases: t.TempDir(), reports: t.TempDir()}
	t.Run("found", func(t *testing.T) {
		mustMatch(t, run(t, counter(NoRaft), countInBackground(false), f), "1 of 1 increments are lost",
			`to 1 step and 1 outage in`, `client 0 +POST front/count → 200\n`, `front +OUTAGE (refuse|cut-crash)`,
			`front +increment\(\) → no answer \(.*\); it has not arrived`)
	})

	saved, _ := savedCases(f.cases)
	if len(saved) != 1 {
		t.Fatalf("the saved cases are %v", saved)
	}
	if tc, err := readCase(saved[0]); err != nil || tc.neededFormat() != outageFormat || len(tc.Outages) != 1 {
		t.Errorf("the saved case is %+v: %v", tc, err)
	}
	t.Run("again", func(t *testing.T) {
		mustMatch(t, run(t, counter(NoRaft), countInBackground(false), f), "found:  a saved case")
	})
	t.Run("fixed", func(t *testing.T) {
		ts := newTestTester(t, counter(NoRaft), countInBackground(true))
		ts.folders = f
		if err := ts.runAll(); err != nil || strings.Contains(strings.Join(ts.logs, ""), "can be removed") {
			t.Error(err, ts.logs)
		}
	})
}

// The files of testdata/format4 never change.
func TestStoredOutagesStillFail(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := counter(layer)
		for _, kind := range outage.Kinds { // a case keeps its outages
			o.Without = append(o.Without, string(kind))
		}
		mustMatch(t, run(t, o, countInBackground(false), folders{cases: "testdata/format4", reports: t.TempDir()}),
			"increments are lost", "OUTAGE", "found:  a saved case")
	})
}

// A report must keep the cause among the polls, on one screen.
func TestReportOfAService(t *testing.T) {
	reports := t.TempDir()
	err := run(t, counter(NoRaft), func(c *Client) {
		c.Go("poller", func(c *Client) {
			for i := 0; c.Context().Err() == nil; i++ {
				_, _ = fetch(c, "GET", c.URLs()[0]+"/v1/canisters/counter/query/get", time.Second)
				c.Logf("poll %d", i)
				time.Sleep(20 * time.Millisecond)
			}
		})
		time.Sleep(5 * time.Second)

		c.Fault("for 2s late call=increment")
		session, _ := http.NewRequest("POST", c.URLs()[0]+"/v1/sessions", nil)
		update, _ := http.NewRequest("POST", c.URLs()[0]+"/v1/canisters/counter/update/increment", nil)
		update.Header = http.Header{"Lockstep-Session": {"1"}, "Lockstep-Sequence": {"1"}}
		client := c.HTTPClient()
		client.Timeout = time.Second
		_, _ = client.Do(session)
		_, err := client.Do(update)

		time.Sleep(5 * time.Second)
		if err != nil {
			c.Error("the end" + strings.Repeat("\nof many lines", 100))
		}
	}, folders{cases: t.TempDir(), reports: reports})

	text := mustMatch(t, err, `client 0 +increment\(\) → no answer; it ran at 7\.\d+s → "1" \(sent at 5\.\d+s, timed out\)`,
		`poller +get\(\) → "0"  \[\d+ times, until \d\.\d+s\]|poller +get\(\) → "0"  \[and \d+ similar`,
		`poller +process_test.go:\d+: poll 0  \[and \d+ similar`, "\nfound:  ")
	if n := strings.Count(text, "\n") + 1; n > maxLines {
		t.Errorf("the failure has %d lines", n)
	}

	files, _ := filepath.Glob(filepath.Join(reports, "*", textReport))
	whole, _ := os.ReadFile(files[0])
	for _, want := range []string{"poll 1\n", "poll 300\n", strings.Repeat("\nof many lines", 100)} {
		if !strings.Contains(string(whole), want) {
			t.Errorf("the file lacks %.20q", want)
		}
	}
}

func TestRepeatedCallsOfAClientAreFolded(t *testing.T) {
	mustFail(t, counter(NoRaft), func(c *Client) {
		c.Call("increment")
		for range 500 {
			c.Call("get")
		}
		c.Error("the end")
	}, `increment\(\) → "1"\n.*get\(\) → "1"  \[499 times, until \S+\]\n.*get\(\) → "1"\n\n`)
}

func TestServiceThatFailsOnlyOnce(t *testing.T) {
	var runs atomic.Int32
	mustFail(t, counter(NoRaft), func(c *Client) {
		if _ = incrementOverHTTP(c, time.Second); runs.Add(1) == 1 {
			c.Error("once")
		}
	}, "did not fail like this again.*order of goroutines")
}

func TestServiceThatIsNeverReached(t *testing.T) {
	for name, tc := range map[string]struct {
		test func(*Client)
		want string
	}{
		"wrong program": {want: `no request over HTTP was answered; the last: .*`, test: func(c *Client) {
			_, _ = fetch(c, "POST", c.URLs()[0]+"/v2/json/other/update/Add", time.Minute)
		}},
		"only rejections": {want: `no request over HTTP was answered`, test: func(c *Client) {
			request, _ := http.NewRequest("POST", c.URLs()[0]+"/v1/canisters/counter/update/increment", nil)
			request.Header = http.Header{"Lockstep-Session": {"99"}, "Lockstep-Sequence": {"1"}}
			_, _ = c.HTTPClient().Do(request)
		}},
		"wrong host": {want: `the last: GET example.test/ → no answer \(no such host\)`, test: func(c *Client) {
			_, _ = fetch(c, "GET", "http://example.test/", time.Minute)
		}},
		"wrong path": {want: `no request to a handler of Serve succeeded; the last: GET front/x → `, test: func(c *Client) {
			_ = incrementOverHTTP(c, time.Minute)
			_, _ = fetch(c, "GET", c.Serve("front", handlerOf(http.NotFound))+"/x", time.Minute)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, counter(NoRaft), func(c *Client) { c.Call("get"); tc.test(c) }, "^nothing was tested", tc.want)
		})
	}
}

func TestMistakesWithProcesses(t *testing.T) {
	idle := func(*Client) {}
	for want, test := range map[string]func(*Client){
		`invalid name "a b"`:        func(c *Client) { c.Go("a b", idle) },
		"that of a replica":         func(c *Client) { c.Go("N2", idle) },
		"already has a process A":   func(c *Client) { c.Go("a", idle); c.Go("A", idle) },
		"cannot start another":      func(c *Client) { c.Go("a", func(c *Client) { c.Go("b", idle) }) },
		"has returned no handler":   func(c *Client) { c.Serve("a", func(*Client) http.Handler { return nil }) },
		"a: panic: in main":         func(c *Client) { c.Go("a", func(*Client) { panic("in main") }) },
		"has started no process b":  func(c *Client) { c.Fault("refuse process=b") },
		"needs a process of Go":     func(c *Client) { c.Fault("crash-after") },
		`has no method "decrement"`: func(c *Client) { c.Fault("late call=decrement") },
		`a: at the end\n\(the test's function had returned(?s).*last words`: func(c *Client) {
			c.Go("a", func(c *Client) { c.Cleanup(func() { c.Log("last words"); c.Error("at the end") }) })
		},
		"a: panic: at the end": func(c *Client) {
			c.Go("a", func(c *Client) { <-c.Context().Done(); panic("at the end") })
		},
		"no scripted fault had an": func(c *Client) { c.Fault("late"); c.Call("get") },
		`a: panic: in a handler\n.*\n.*process_test.go`: func(c *Client) {
			url := c.Serve("a", handlerOf(func(http.ResponseWriter, *http.Request) { panic("in a handler") }))
			_, _ = fetch(c, "GET", url, time.Minute)
		},
	} {
		t.Run("", func(t *testing.T) {
			mustFail(t, counter(NoRaft), func(c *Client) { test(c); time.Sleep(time.Second) }, want)
		})
	}
}

func TestKindsOfGeneratedOutages(t *testing.T) {
	struck := func(o Options) (kinds []string) {
		o.Programs, o.Layer = counter(NoRaft).Programs, NoRaft
		t.Run("", func(t *testing.T) {
			ts := newTestTester(t, o, func(c *Client) {
				c.Go("worker", func(c *Client) {
					for c.Context().Err() == nil {
						_ = incrementOverHTTP(c, time.Second)
						time.Sleep(500 * time.Millisecond)
					}
				})
				time.Sleep(defaultDuration)
			})
			ts.options.Seeds = 4 // also with -short
			if err := ts.runAll(); err != nil {
				t.Fatal(err)
			}
			for _, m := range regexp.MustCompile(`\d+ ([a-z-]+)`).FindAllStringSubmatch(ts.logs[1], -1)[1:] {
				kinds = append(kinds, m[1])
			}
		})
		return kinds
	}

	want := []string{"refuse", "late", "lose-replies", "cut-after", "crash-after", "cut-crash", "stop"}
	if got := struck(Options{}); !slices.Equal(got, want) {
		t.Errorf("by default: %v", got)
	}
	if got := struck(Options{Freeze: true, Without: want[1:]}); !slices.Equal(got, []string{"refuse", "freeze"}) {
		t.Errorf("with Freeze and Without: %v", got)
	}
}

func TestPassNamesWhatItHasNotTested(t *testing.T) {
	ts := newTestTester(t, counter(NoRaft), func(c *Client) {
		c.Go("idler", func(*Client) {})
		_, _ = fetch(c, "GET", "https://mail.test/", time.Minute)
		_ = incrementOverHTTP(c, time.Minute)
	})
	if err := ts.runAll(); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"none of", "the process idler has neither", `requests to ["mail.test"] have failed`} {
		if logs := strings.Join(ts.logs, "\n"); !strings.Contains(logs, want) {
			t.Errorf("the logs lack %q:\n%s", want, logs)
		}
	}
}

func TestMaxRate(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := counter(layer)
		o.MaxRate = 0.5
		Run(t, o, func(c *Client) {
			steps := 0
			for ; c.Loop(); steps++ {
				c.Try("get")
			}
			if c.Call("get"); steps < 1 || steps > 10 {
				c.Errorf("%d steps in %v", steps, o.Duration)
			}
		})
	})
	t.Run("invalid", func(t *testing.T) { mustFail(t, Options{MaxRate: -1}, increment, "invalid MaxRate -1") })
}

// A correct test may use its service as soon as its loop has ended.
func TestProcessesAreUpAfterTheLoop(t *testing.T) {
	o := counter(NoRaft)
	o.MaxRate = 5
	ts := newTestTester(t, o, func(c *Client) {
		url := c.Serve("front", func(c *Client) http.Handler {
			return http.HandlerFunc(func(http.ResponseWriter, *http.Request) { _ = incrementOverHTTP(c, time.Second) })
		})
		for c.Loop() {
			_, _ = fetch(c, "POST", url, 50*time.Millisecond)
		}
		if _, err := fetch(c, "POST", url, 50*time.Millisecond); err != nil {
			c.Error(err)
		}
	})
	ts.options.Seeds = 10
	if err := ts.runAll(); err != nil {
		t.Error(err)
	}
}

func TestReportOfUpdatesInOneSession(t *testing.T) {
	mustFail(t, counter(NoRaft), func(c *Client) {
		client := c.HTTPClient()
		client.Timeout = 100 * time.Millisecond
		_, _ = client.Post(c.URLs()[0]+"/v1/sessions", "", nil)

		for i, fault := range []string{"for 1s late", "for 10ms refuse", "for 10ms refuse"} {
			c.Fault(fault)
			var body io.Reader
			if i == 1 {
				body = io.MultiReader(strings.NewReader("streamed"))
			}
			update, _ := http.NewRequest("POST", c.URLs()[0]+"/v1/canisters/counter/update/increment", body)
			update.Header = http.Header{"Lockstep-Session": {"1"}, "Lockstep-Sequence": {strconv.Itoa([]int{2, 1, 3}[i])}}
			_, _ = client.Do(update)
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(time.Second)
		c.Error("the end")
	}, `increment\(\) → no answer; it ran at 1\.`, `increment\(…\) → no answer; it never ran, since a later update`,
		`increment\(\) → no answer; it has not run \(connection refused\)`)
}

func TestRequestThatIsNotSentBeginsNoOutage(t *testing.T) {
	mustFail(t, counter(NoRaft), func(c *Client) {
		c.Fault("for 1s refuse")
		c.Fault("for 1s late")
		_, _ = fetch(c, "GET", "http://example.test/", time.Minute)
		_ = incrementOverHTTP(c, time.Second)
		_ = incrementOverHTTP(c, time.Second)
		c.Error("the end")
	}, `no such host\)\n.*OUTAGE refuse.*\n.*refused.*\n.*refused.*\n.*test +fails`)
}

// The end of the test ends goroutines in their calls, and resets streams. Neither is the fault of a process.
func TestEndOfTheTestAccusesNoProcess(t *testing.T) {
	Run(t, counter(NoRaft), func(c *Client) {
		c.Go("worker", func(c *Client) {
			for c.Context().Err() == nil {
				var got [2]int
				var calls sync.WaitGroup
				for i := range got {
					calls.Go(func() { got[i] = number(c, c.Call("increment")) })
				}
				if calls.Wait(); got[0] == got[1] {
					c.Errorf("two increments have returned %d", got[0])
				}
			}
		})

		url := c.Serve("sink", func(c *Client) http.Handler {
			errs := make(chan error)
			go func() { c.Error(<-errs) }()
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, err := io.Copy(io.Discard, r.Body); err != nil {
					errs <- err
				}
			})
		})

		shared := c.HTTPClient()
		c.Go("borrower", func(c *Client) {
			for c.Context().Err() == nil {
				if _, err := shared.Get(c.URLs()[0] + "/v1/roots"); err != nil {
					c.Error(err)
				}
			}
		})

		c.Fault("for 10ms late")
		_, _ = fetch(c, "GET", url, time.Minute)

		body, _ := io.Pipe()
		go c.HTTPClient().Post(url, "", body)
		time.Sleep(time.Second)
	})
}
