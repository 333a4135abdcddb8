package node

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const addLine = `{"canister":"counter","method":"add","text":"x"}`

// postLines sends a whole stream, and returns the outcomes by id, and why the node has ended it.
func postLines(t *testing.T, addr, body string) (outcomes map[uint64]wire.OutcomeLine, end string) {
	t.Helper()
	response, err := http.Post("http://"+addr+wire.StreamPath, wire.StreamType, strings.NewReader(body))
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", response, err)
	}
	defer response.Body.Close()
	outcomes = map[uint64]wire.OutcomeLine{}
	for lines := json.NewDecoder(response.Body); ; {
		var told struct {
			wire.OutcomeLine
			wire.EndLine
		}
		if err := lines.Decode(&told); errors.Is(err, io.EOF) || told.End != "" {
			return outcomes, told.End
		} else if err != nil {
			t.Fatal(err)
		}
		outcomes[told.ID] = told.OutcomeLine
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
		const lines = 2 * wire.StreamWindow
		outcomes, _ := postLines(t, addr, strings.Repeat(addLine+"\n", lines))
		for id := uint64(1); id <= lines; id++ {
			if total++; outcomes[id].Response == nil || nodetest.Count(*outcomes[id].Response) != total {
				t.Fatalf("line %d did not run as number %d: %+v", id, total, outcomes[id])
			}
		}
		checkLines(t, addr)
		tooLong := strings.Repeat("x", 3*wire.MaxLineBytes) + "\n" + addLine
		const want = "a request of its own"
		if outcomes, end := postLines(t, addr, tooLong); len(outcomes) > 0 || !strings.Contains(end, want) {
			t.Errorf("%d outcomes and the end %q, want none and %q", len(outcomes), end, want)
		}
		if held := c.nodes[i].server.BytesHeld(); held != 0 {
			t.Errorf("%d bytes of the budget were not given back", held)
		}
	}
}

// checkLines sends good and bad lines in one stream. A bad line does not affect the others.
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
		{addLine + addLine, `put each message on its own line`},
	}
	var body string
	for i, c := range cases {
		body += c[0] + []string{"\n", "\r\n", "\n\n"}[i%3]
	}
	outcomes, _ := postLines(t, addr, body+echo+`"id":700}`)
	for i, c := range cases {
		if got := wire.JSONLine(outcomes[uint64(i+1)]); !strings.Contains(string(got), c[1]) {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
	if outcomes[700].Code != http.StatusOK {
		t.Errorf("the last line, with its own id and no line end: %+v", outcomes[700])
	}
}
