package callstream

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/node/callline"
)

// echoReplica answers a line with its own text, unless its arguments ask for something else.
type echoReplica struct {
	refusesStreams bool

	mu      sync.Mutex
	streams int // that have had a line
}

func (e *echoReplica) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !callline.IsStream(r) {
		fmt.Fprint(w, "alone")
		return
	}
	if e.refusesStreams {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", callline.ContentType)
	w.(http.Flusher).Flush()

	count := sync.OnceFunc(func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.streams++
	})
	for lines := bufio.NewScanner(r.Body); lines.Scan(); w.(http.Flusher).Flush() {
		count()
		id, rest, _ := strings.Cut(lines.Text(), " ")
		switch {
		case strings.HasSuffix(rest, "wait"):
		case strings.HasSuffix(rest, "break"):
			panic(http.ErrAbortHandler)
		case strings.HasSuffix(rest, "end"):
			fmt.Fprintln(w, `{"end":"stopping"}`)
			return
		case strings.HasSuffix(rest, "deposed"):
			fmt.Fprintln(w, id, callline.NotTaken, "- {}")
		default:
			fmt.Fprintln(w, id, "200 true", rest)
		}
	}
}

// chain is a client's stream through Split and JoinFor to an echoReplica.
type chain struct {
	*echoReplica
	t        *testing.T
	lines    *io.PipeWriter
	outcomes *bufio.Scanner
	// ended gets the error of each request between the halves that has failed.
	ended chan error
}

func withChain(t *testing.T, f func(*chain)) {
	synctest.Test(t, func(t *testing.T) {
		c := &chain{echoReplica: &echoReplica{}, t: t, ended: make(chan error, 10)}
		path := localPath{&simhttp.Server{Handler: JoinFor(t.Context(), c.echoReplica), Life: t.Context()}}
		send := func(r *http.Request) (*http.Response, error) {
			if strings.Contains(r.URL.Path, "down") {
				return nil, simhttp.ErrRefused
			}
			response, err := simhttp.Send(r, path)
			if err != nil {
				c.ended <- err
			}
			return response, err
		}

		var body io.Reader
		body, c.lines = io.Pipe()
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://n1"+callline.Path, body)
		response, err := Split(t.Context(), r, send)
		if err != nil {
			t.Fatal(err)
		}
		c.outcomes = bufio.NewScanner(response.Body)
		f(c)
	})
}

func (c *chain) send(line string) {
	fmt.Fprintln(c.lines, line)
	synctest.Wait()
}

func (c *chain) expect(line, want string) {
	c.t.Helper()
	c.send(line)
	if c.outcomes.Scan(); !strings.HasPrefix(c.outcomes.Text(), want) {
		c.t.Errorf("%s: got %q and %v, want %s", line, c.outcomes.Text(), c.outcomes.Err(), want)
	}
}

func TestLinesReachTheReplicaInOneStream(t *testing.T) {
	withChain(t, func(c *chain) {
		c.send("1 a/query/Get 0 0 - wait")
		time.Sleep(2 * idleTimeout) // a stream with a waiting call is not idle
		const call = `a%2Fb/update/Put?exact=1 3 4 c0 ["a b"]`
		c.expect("7 "+call, "7 200 true "+call)
		c.expect("7 a/query/Get 0 0 - ", "7 200 true a/query/Get 0 0 - ")
		c.expect("1 cancel", `1 504 - {"error":"the client has given up","outcome":"unknown"}`)

		c.lines.Close()
		if c.outcomes.Scan() || c.outcomes.Err() != nil || c.streams != 1 {
			t.Errorf("got %q and %v, after %d streams", c.outcomes.Text(), c.outcomes.Err(), c.streams)
		}
	})
}

func TestLinesThatHaveNotRun(t *testing.T) {
	withChain(t, func(c *chain) {
		c.expect("1 down/update/Put 0 0 - 1", "1 421 ")
		c.expect("1 a/update/Put 0 0 - deposed", "1 421 ")
		c.expect("1 a/update/Put 0 0 - end", "1 421 ")
		c.expect("1 a/update/Put 0 0 - 1", "1 200 true")
		if c.streams != 3 {
			t.Errorf("the replica has had %d streams", c.streams)
		}
		c.expect("nonsense", `{"end":"invalid line`)
	})
}

func TestALineWithoutAResponseBreaksTheStream(t *testing.T) {
	withChain(t, func(c *chain) {
		c.send("1 a/query/Get 0 0 - wait")
		c.send("2 a/update/Put 0 0 - break")
		if c.outcomes.Scan() || !errors.Is(c.outcomes.Err(), simhttp.ErrReset) {
			t.Errorf("got %q and %v", c.outcomes.Text(), c.outcomes.Err())
		}
		for range 2 {
			if err := <-c.ended; !errors.Is(err, simhttp.ErrReset) {
				t.Errorf("a request has ended with %v", err)
			}
		}
	})
}

func TestAReplicaWithoutStreams(t *testing.T) {
	withChain(t, func(c *chain) {
		c.refusesStreams = true
		c.expect("1 a/query/Get 0 0 - 1", "1 200 - alone")

		r, _ := http.NewRequestWithContext(context.Background(), http.MethodPost, "http://n1"+callline.Path, nil)
		if response, err := Split(t.Context(), r, senderTo(c.echoReplica)); err != nil || response.StatusCode != 404 {
			t.Errorf("got %v and %v", response, err)
		}
	})
}

// net/http reads a request's body to its end before it closes the connection, and a client that waits sends no more.
func TestABrokenStreamLosesItsConnection(t *testing.T) {
	server := httptest.NewServer(SplitFor(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if IsLine(r) {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", callline.ContentType)
	})))
	defer server.Close()

	body, lines := io.Pipe()
	defer lines.Close()
	response, err := http.Post(server.URL+callline.Path, "", body)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()

	// The invalid line ends the reading. If net/http finds a Read to abort, it does not read on.
	fmt.Fprint(lines, "1 a/update/Put 0 0 - []\ninvalid\n")
	if got, err := io.ReadAll(response.Body); err == nil || len(got) > 0 {
		t.Errorf("the stream has ended with %q", got)
	}
}
