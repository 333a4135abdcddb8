package clustertest

import (
	"context"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/inprocess"
)

const (
	// restartDelay is the least time from a crash to the restart. A round one could end together with a timer.
	restartDelay = 301_700 * time.Microsecond
	// recoveryTime is the end of Options.Duration that has no outage. It lets a crashed process start again.
	recoveryTime = 500 * time.Millisecond
	// firstProcess is the number of the first process among the clients of a history.
	firstProcess = 1001
)

// processName matches the names of processes. They are part of host names, and differ from the names of clients.
var processName = regexp.MustCompile(`^[A-Za-z][\w-]{0,62}$`)

// Go starts a named process of the service, such as a worker, and returns at once. main gets a Client of its own, whose
// HTTPClient, Context and Output belong to that process. The process lasts until the test's function returns.
//
// An outage may crash a process that sends requests. Its Context then ends, its requests never return, and its logs and
// failures are ignored. Later, main runs again with a new Client. So main must create the state that a crash would
// lose, and return when the Context ends. Go cannot stop a goroutine: check [Client.Alive] before acting on something
// that the test shares.
//
// An outage may also stop a process that sends requests or calls methods, as SIGTERM does. Its Context ends, but it
// lives on for three more seconds, unless another outage crashes it earlier.
//
// The Context also ends when the test's function returns. A failure after a stop or after that return still counts,
// unless it quotes the error of the Context, or may follow from a request that was interrupted. So make the final
// assertions in the test's function.
//
// A name begins with a letter, and has only letters, digits, - and _. Go is not available under [Start].
func (c *Client) Go(name string, main func(*Client)) {
	c.startProcess(name, false, func(c *Client) http.Handler {
		main(c)
		return nil
	})
}

// Serve is like [Client.Go] for a process that serves HTTP, such as a front end. It returns the URL at which any
// [Client.HTTPClient] reaches the handler that start returns. While the process is down, connections are refused.
//
// A stop refuses new connections too, and lets the running handlers finish, as [http.Server.Shutdown] does. Begin
// further shutdown code with [context.AfterFunc]: clean-ups run only after the crash.
func (c *Client) Serve(name string, start func(*Client) http.Handler) (url string) {
	c.startProcess(name, true, start)
	return "http://" + inprocess.Host(strings.ToLower(name))
}

// Alive reports whether c's process still exists: it has not crashed, and the run has not ended. Unlike the Context, it
// lasts through a stop. A fake that the test shares, such as a mail server, must ignore a process that is not alive.
func (c *Client) Alive() bool { return c.caller.life.Err() == nil }

// process is a named process, across its crashes.
type process struct {
	service *service
	name    string
	number  int
	serves  bool
	start   func(*Client) http.Handler
	// current is the latest incarnation.
	current atomic.Pointer[caller]
}

func (c *Client) startProcess(name string, serves bool, start func(*Client) http.Handler) {
	c.exitIfEnded()
	s, key := c.run.service, strings.ToLower(name)
	switch {
	case c.run.urls != nil:
		c.Fatal("only Run has processes: under Start, use a goroutine or httptest.NewServer")
	case c.caller.IsProcess:
		c.Fatalf("a process cannot start another, such as %s: its restart would do that again", name)
	case !processName.MatchString(name):
		c.Fatalf("invalid name %q of a process: want a letter, and then up to 62 letters, digits, - and _", name)
	case replicaOf(key) != 0:
		c.Fatalf("invalid name %q of a process: it is that of a replica", name)
	}

	p := &process{service: s, name: name, serves: serves, start: start}
	var isTaken bool
	s.update(func() {
		if isTaken = s.processes[key] != nil; !isTaken {
			p.number = firstProcess + len(s.processes)
			p.begin(1)
			s.processes[key] = p
			s.result.Reached[name] = false
		}
	})
	if isTaken {
		c.Fatalf("the test already has a process %s: give each its own name", name)
	}

	c.run.active.Add(1) // for good: a process may time its work, so it prevents pauses
	go p.supervise()
}

// begin starts an incarnation of the process. It listens at once, so that no request can race with its start.
func (p *process) begin(incarnation int) {
	e := p.service.run
	c := e.newClient(0, p.name+"/"+strconv.Itoa(incarnation))
	own := &caller{Name: p.name, IsProcess: true, service: p.service, label: p.name,
		number: p.number}
	own.life, own.crash = context.WithCancel(e.ctx)
	own.ctx, own.signal = context.WithCancel(own.life)
	c.caller = own

	var handler http.Handler
	started := make(chan struct{})
	if p.serves {
		own.server = &simhttp.Server{
			Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				// A handler that the end of the run interrupts stays counted. Otherwise its return would race with a failure.
				own.handlers.Add(1)
				defer func() {
					if !own.isDead() {
						own.handlers.Add(-1)
					}
				}()
				handler.ServeHTTP(w, r)
			}),
			IsReal:   true,
			Life:     own.life,
			Gate:     func(done <-chan struct{}) bool { return await(started, done) && own.awaitThaw(done) },
			Panicked: func(value any) { c.Error(describePanic(value)) },
		}
	}
	p.current.Store(own)

	go e.drive(c, func(c *Client) {
		time.Sleep(time.Duration(p.number)) // goroutines that wake at one instant run in an unpredictable order
		if handler = p.start(c); handler == nil && p.serves {
			c.Fatal("the function of Serve has returned no handler")
		}
		close(started)
		<-own.life.Done()           // the goroutines that start has left are part of the process
		time.Sleep(time.Nanosecond) // its requests are interrupted before its clean-ups run
	})
}

// supervise restarts the process after each crash. It does not wait for the old main, which may be in a request.
func (p *process) supervise() {
	e := p.service.run
	for incarnation := 2; ; incarnation++ {
		own := p.current.Load()
		<-own.life.Done()
		if !ctxwait.Sleep(e.ctx, restartDelay) {
			return
		}
		if down := p.service.outages.Current(own.Caller, outage.CrashAfter); down != nil {
			if !await(down.Done(), e.ctx.Done()) {
				return
			}
		}

		e.journal.noteFault(p.name, "starts again")
		p.begin(incarnation)
	}
}

// await waits until event is closed. It reports false if done is closed first.
func await(event, done <-chan struct{}) bool {
	select {
	case <-event:
		return true
	case <-done:
		return false
	}
}
