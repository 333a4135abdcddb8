package clustertest

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/testdata/shop"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node"
)

// httpSession makes calls in JSON, in one session.
type httpSession struct {
	t            *testing.T
	url          string
	id, sequence uint64
}

func openHTTPSession(t *testing.T, c *Cluster) *httpSession {
	s := &httpSession{t: t, url: c.URL}
	var opened node.Response
	if err := json.Unmarshal([]byte(s.post("/v1/sessions", "")), &opened); err != nil {
		t.Fatal(err)
	}
	s.id = opened.Session
	return s
}

// post repeats a request until there is a leader, and returns the response's body.
func (s *httpSession) post(path, body string) string {
	for {
		request, _ := http.NewRequestWithContext(s.t.Context(), "POST", s.url+path, strings.NewReader(body))
		if s.id != 0 {
			request.Header.Set("Lockstep-Session", strconv.FormatUint(s.id, 10))
			request.Header.Set("Lockstep-Sequence", strconv.FormatUint(s.sequence, 10))
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			s.t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		if err := errors.Join(err, response.Body.Close()); err != nil {
			s.t.Fatal(err)
		}
		if response.StatusCode < http.StatusServiceUnavailable {
			return string(text)
		}
	}
}

// call sends a call, and then its retry.
func (s *httpSession) call(c httpCall) {
	s.sequence++
	for range 2 {
		if got := s.post(c.path, c.body); !strings.Contains(got, `"outcome":"`+c.outcome+`"`) {
			s.t.Errorf("%s %s: got %s, want the outcome %s", c.path, c.body, got, c.outcome)
		}
	}
}

type httpCall struct{ path, body, outcome string }

// likeShop is a model with types of its own. It returns times in UTC, and no nil slices.
type likeShop struct{ total int64 }

type likeItem struct {
	Name  string
	Count int64
	Tags  []string
	Added time.Time
}

func (m *likeShop) Add(item likeItem) (likeItem, int64, error) {
	if item.Count < 0 {
		return likeItem{}, 0, errors.New("negative count")
	}
	m.total += item.Count
	item.Tags = append([]string{}, item.Tags...)
	item.Added = item.Added.UTC()
	return item, m.total, nil
}

func (m *likeShop) Sum(call Call, _ []int) (sum int, err error) {
	err = call.Reply.Scan(&sum)
	return sum, err
}

func (m *likeShop) Count() int64              { return m.total }
func (m *likeShop) Reset()                    { m.total = 0 }
func (m *likeShop) Redeem(code string) string { return code }
func (m *likeShop) Password() string          { return "abc" }

// retagged is a shop.Item in Candid, and not in JSON.
type retagged struct {
	Name  string `json:"n"`
	Count int64
	Tags  []string
	Added time.Time
}

func TestCallSendsJSON(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	o := Options{Programs: []Program{{Path: "testdata/shop"}}, Layer: NoRaft, Seeds: 1}
	t.Run("values", func(t *testing.T) {
		Run(t, o, func(c *Client) {
			added := time.Date(2030, 1, 1, 0, 0, 0, 0, time.FixedZone("", 3600))
			var item shop.Item
			var total json.RawMessage
			err := c.Call("Add", shop.Item{Name: "\xff", Count: 2, Added: added}).Scan(&item, &total)
			if _, offset := item.Added.Zone(); err != nil || item.Tags != nil || item.Name != "\xff" || offset != 3600 {
				c.Errorf("got %+v, %v", item, err)
			}
			if string(total) != "2" {
				c.Errorf("the total is %s", total)
			}
			if got := c.Call("Redeem", "a").String(); got != `"A"` {
				c.Errorf("got %s, want the effect of the unmarshaler", got)
			}

			err = c.Call("Add", shop.Item{Count: -2}).Err()
			if typed, found := errors.AsType[*shop.CountError](err); !found || typed.Count != -2 {
				c.Errorf("errors.AsType finds %#v in %v", typed, err)
			}
		})
	})

	for want, args := range map[string][]any{
		`call Hold: invalid argument 1`:              {"Hold", "1s"},
		`call Redeem: .*has another meaning in JSON`: {"Redeem", []byte("a")},
		`call Add: .*\[\]uint8 is not the program's`: {"Add", struct{ Tags [][]byte }{}},
		`call Add: .*unknown field "n"`:              {"Add", retagged{}},
		`call Redeem: argument 1: .*RawMessage`:      {"Redeem", shop.Code("a")},
	} {
		t.Run("refused", func(t *testing.T) {
			mustFail(t, o, func(c *Client) { c.Call(args[0].(string), args[1:]...) }, want)
		})
	}
}

func TestStartJudgesCallsInJSON(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	const v2 = "/v2/json/shop/update/"
	own := func() any { return shop.New() }
	like := func() any { return new(likeShop) }
	add := httpCall{v2 + "Add", `[{"name":"a","count":2}]`, "ok"}
	marshaled := []httpCall{{v2 + "Redeem", `["a"]`, "ok"}, {v2 + "Password", `[]`, "ok"}}
	correct := []httpCall{
		add,
		{v2 + "Add", `[{"name":"b","count":9007199254740993,"added":"2030-01-01T00:00:00+02:00"}]`, "ok"},
		{v2 + "Add", `[{"count":-1}]`, "error"},
		{v2 + "Add", `[{"count":1,"price":1}]`, "refused"}, // by the module
		{v2 + "Add", `[{"count":1`, "refused"},             // by the server
		{v2 + "Sum", `[[1,2]]`, "ok"},
		{v2 + "Count", ``, "ok"},
		{"/v2/json/shop/query/Count", ``, "ok"},
		{v2 + "Reset", ``, "ok"},
		{v2 + "Add", `[{"tags":[]}]`, "ok"},
	}

	for _, c := range []struct {
		name  string
		model func() any
		calls []httpCall
		want  string
	}{
		{name: "no model", calls: correct, want: `^$`},
		{name: "the program's types", model: own, calls: append(marshaled, correct...), want: `^$`},
		{name: "other types", model: like, calls: correct, want: `^$`},
		{name: "wrong reply", model: func() any { return &likeShop{total: 1} }, calls: []httpCall{add},
			want: `Add\({Name: "a", Count: 2, .*}\) disagrees with the model\n` +
				` got: {"name":"a","count":2,"tags":null}, 2\nwant: {"Name":"a","Count":2,.*}, 3\n`},
		{name: "panic", calls: []httpCall{{v2 + "Crash", ``, "panic"}}, want: `Crash\(\) trapped: panic: crashed`},
		{name: "only invalid calls", model: own, calls: correct[3:5], want: `the model has judged no reply`},
		{name: "no unmarshaler", model: like, calls: marshaled[:1],
			want: `cannot judge the test: Redeem\("a"\): .*string stands for shop.Code`},
		{name: "no marshaler", model: like, calls: marshaled[1:],
			want: `cannot judge the test: Password\(\): .*string stands for shop.Secret`},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := failuresOf(t, func(tb testing.TB) {
				s := openHTTPSession(t, Start(tb, Options{Programs: []Program{{Path: "testdata/shop"}}, Model: c.model}))
				for _, call := range c.calls {
					s.call(call)
				}
			})
			if !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("the failures are %q, want a match of %s", got, c.want)
			}
		})
	}
}
