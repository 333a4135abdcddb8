package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"
)

const addLine = `{"canister":"counter","method":"add","text":"x"}`

// postLines sends a whole stream, and gives the outcomes by id, and why the node has ended it.
func postLines(t *testing.T, addr, body string) (outcomes map[uint64]outcomeLine, end string) {
	t.Helper()
	response, err := http.Post("http://"+addr+streamPath, streamType, strings.NewReader(body))
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", response, err)
	}
	defer response.Body.Close()
	outcomes = map[uint64]outcomeLine{}
	for lines := json.NewDecoder(response.Body); ; {
		var told struct {
			outcomeLine
			endLine
		}
		if err := lines.Decode(&told); errors.Is(err, io.EOF) || told.End != "" {
			return outcomes, told.End
		} else if err != nil {
			t.Fatal(err)
		}
		outcomes[told.ID] = told.outcomeLine
	}
}

// steady keeps a busy machine from changing the leader, which ends a stream.
func steady(cfg *Config) { cfg.ElectionTimeout = time.Second }

func TestStream(t *testing.T) {
	c, _ := startCounting(t, 3, 0, steady)
	c.agree()
	var total uint64
	for _, i := range []int{c.leader(), c.follower()} {
		addr := c.cfgs[i].self().HTTP
		const lines = 2 * streamWindow
		outcomes, _ := postLines(t, addr, strings.Repeat(addLine+"\n", lines))
		for id := uint64(1); id <= lines; id++ {
			if total++; outcomes[id].Response == nil || count(*outcomes[id].Response) != total {
				t.Fatalf("line %d did not run as number %d: %+v", id, total, outcomes[id])
			}
		}
		checkLines(t, addr)
		for body, want := range map[string]string{"{\x00}\x00\n\x00": "UTF-16", strings.Repeat("x", 3*maxLineBytes) + "\n" + addLine: "a request of its own"} {
			if outcomes, end := postLines(t, addr, body); len(outcomes) > 0 || !strings.Contains(end, want) {
				t.Errorf("%d outcomes and the end %q, want none and %q", len(outcomes), end, want)
			}
		}
		if held := c.nodes[i].server.BytesHeld(); held != 0 {
			t.Errorf("%d bytes of the budget were not given back", held)
		}
	}
}

// checkLines sends good and bad lines in one stream: a bad one costs no other its outcome.
func checkLines(t *testing.T, addr string) {
	const echo = `{"canister":"counter","method":"echo",`
	cases := [][2]string{
		{"\ufeff" + echo + `"text":"ä"}`, `"reply_text":"ä"`},
		{echo + `"arg":"aGk="}`, `"reply_text":"hi"`},
		{`{"canister":"counter","method":"get","query":true}`, `"status":"replied"`},
		{`{"canister":"counter","method":"trap"}`, `"status":"trapped"`},
		{echo + `"session":99,"sequence":1}`, `"status":"session-expired"`},
		{`nonsense`, `"code":400`},
		{`{}`, `"outcome":"refused"`},
		{echo + `"txet":"a"}`, `unknown field`},
		{echo + `"text":"\ud83d"}`, `not UTF-8`},
		{echo + `"text":"a","arg":"aGk="}`, `use one`},
		{echo + `"sequence":1}`, `without session`},
		{echo + `"caller":"me"}`, `caller`},
		{echo + `"timeout":"soon"}`, `such as 90s`},
		{addLine + addLine, `give each message a line`},
	}
	var body string
	for i, c := range cases {
		body += c[0] + []string{"\n", "\r\n", "\r", "\n\n"}[i%4]
	}
	outcomes, _ := postLines(t, addr, body+echo+`"id":700}`)
	for i, c := range cases {
		if got := jsonLine(outcomes[uint64(i+1)]); !strings.Contains(string(got), c[1]) {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
	if outcomes[700].Code != http.StatusOK {
		t.Errorf("the last line, with its own id and no line end: %+v", outcomes[700])
	}
}

// streamed is how many calls a client has offered to its newest streams.
func streamed(c *Client) (calls uint64) {
	for _, addr := range c.cfg.Addresses {
		if s := c.lane(addr).current(); s != nil && !s.isRetired() {
			calls += s.lastID.Load()
		}
	}
	return calls
}

// The leader stops under streams, one of them through a follower. Each message of a session still runs once.
func TestStreamsOutliveTheLeader(t *testing.T) {
	c, asker := startCounting(t, 3, 0, nil)
	c.agree()
	leader, follower := c.leader(), c.follower()
	clients := []*Client{c.client(leader, follower), c.client(follower)}
	var acknowledged atomic.Uint64
	var over atomic.Bool
	var callers sync.WaitGroup
	for i := range 8 {
		callers.Go(func() {
			session, err := clients[i%2].OpenSession(c.ctx)
			for ; err == nil && !over.Load(); acknowledged.Add(1) {
				_, err = session.Update(c.ctx, "counter", "add", []byte("x"))
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	streaming := func() bool { return streamed(clients[0]) > 50 && streamed(clients[1]) > 50 }
	c.eventually("both clients stream", streaming)
	c.stop(leader)
	before := acknowledged.Load()
	c.eventually("they go on", func() bool { return acknowledged.Load() > before+100 && streaming() })
	over.Store(true)
	callers.Wait()
	if r, err := asker.Query(c.ctx, "counter", "get", nil); err != nil || count(r) != acknowledged.Load() {
		t.Errorf("%+v, %v; %d were acknowledged", r, err, acknowledged.Load())
	}
}

// A message outside a session is sent again only if the stream has said that it did not run.
func TestClientWhenAStreamEnds(t *testing.T) {
	for _, test := range []struct {
		name, answer string
		want         Outcome
	}{{"older node", "", 0}, {"ended", `{"end":"stopping"}`, 0}, {"cut", `{"id":`, OutcomeUnknown}} {
		t.Run(test.name, func(t *testing.T) {
			var singles, streams atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path != streamPath:
					singles.Add(1)
					fmt.Fprint(w, `{"status":"replied"}`)
				case test.answer == "":
					streams.Add(1)
					http.NotFound(w, r)
				default:
					conn := http.NewResponseController(w)
					w.Header().Set("Content-Type", streamType)
					_, _ = conn.EnableFullDuplex(), conn.Flush() // a failure shows in the read
					if scanLines(r.Body, maxLineBytes).Scan() {
						streams.Add(1)
						fmt.Fprintln(w, test.answer)
						_ = conn.Flush()
					}
				}
			}))
			defer server.Close()
			client, err := NewClient(ClientConfig{Addresses: []string{server.Listener.Addr().String()}})
			var results int64
			for err == nil && streams.Load() == 0 {
				if _, err = client.Update(t.Context(), "c", "m", nil); err == nil {
					results++
				}
			}
			client.Close()
			failed := &CallError{}
			if errors.As(err, &failed); failed.Outcome != test.want || singles.Load() != results {
				t.Errorf("error %v; %d results of %d requests", err, results, singles.Load())
			}
		})
	}
}

// FuzzLines: the lines do not depend on how the bytes arrive, and no line ends the node.
func FuzzLines(f *testing.F) {
	f.Add(addLine + "\r\n \r" + `{"arg":"=","query":true}` + "\nnull\n[")
	f.Fuzz(func(t *testing.T, body string) {
		whole, slow := scanLines(strings.NewReader(body), maxLineBytes), scanLines(iotest.OneByteReader(strings.NewReader(body)), maxLineBytes)
		for whole.Scan() {
			if !slow.Scan() || slow.Text() != whole.Text() {
				t.Fatalf("%q and %q", whole.Text(), slow.Text())
			}
			if line := new(messageLine); line.decode(whole.Bytes()) == nil {
				_, _, _ = line.message(time.Second, 100)
			}
		}
		if slow.Scan() {
			t.Fatalf("one more line: %q", slow.Text())
		}
	})
}
