package httpapi

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

func TestLiveAnswers(t *testing.T) {
	leader, follower := serveWatches(t, 40)
	const fill, waiting = `{"program":"app","method":"Fill"}`, `{"program":"app","method":"Fill","seen":"x"}`
	for _, tc := range []struct {
		name, body string
		headers    []string
		code       int
		want       string
	}{
		{name: "one answer ends the other polls", body: "[" + waiting + "," + fill + "]", code: http.StatusOK,
			want: `[null,{"outcome":"ok","text":"7","token":"`},
		{name: "a stale answer is confirmed", body: `[{"program":"app","method":"Fill","seen":"x","is_stale":true}]`,
			code: http.StatusOK, want: `[null]`},
		{name: "a query that is behind is not", body: `[{"program":"app","method":"Fill","seen":"slow"}]`,
			code: http.StatusOK, want: `[{"outcome":"behind","text":"","token":"slow"}]`},
		{name: "an update is never run", body: `[{"program":"app","method":"Put"}]`, code: http.StatusOK,
			want: `[{"outcome":"refused","text":"bad request: Put is an update: only a query can be watched"}]`},
		{name: "each poll takes a place", body: "[" + strings.Repeat(fill+",", 40) + fill + "]",
			code: http.StatusTooManyRequests, want: "too many watches"},
		{name: "no query", body: "[]", code: http.StatusBadRequest, want: "want an array"},
		{name: "a page of another origin", body: "[" + fill + "]", headers: []string{"Sec-Fetch-Site", "same-site"},
			code: http.StatusForbidden, want: "a web page of another site"},
	} {
		for _, s := range []*Server{leader, follower} {
			response, body := postBody(t, s, "/dashboard/answers", tc.body, tc.headers...)
			if response.StatusCode != tc.code || !strings.Contains(body, tc.want) {
				t.Errorf("%s at %s: got %d %s", tc.name, s.cfg.ID, response.StatusCode, body)
			}
		}
	}
}

func TestLargeLiveAnswersAreCut(t *testing.T) {
	large := `"` + strings.Repeat("x", 1<<20) + `"`
	for name, reply := range map[string]codec.JSONReply{
		"result": {Text: []byte(large)},
		"error":  {Text: []byte(large), Failed: true},
	} {
		s := serve(t, &fakeNode{id: "n1", leader: "n1", did: wideInterface, reply: reply.Append(nil)})
		_, body := postBody(t, s, "/dashboard/answers", `[{"program":"app","method":"Fill"}]`)

		var answers []liveAnswer
		if err := json.Unmarshal([]byte(body), &answers); err != nil {
			t.Fatalf("%s: %.200s", name, body)
		}
		if a := answers[0]; a.Text != large[:maxLiveText] || a.Bytes != len(large) || a.Token == "" {
			t.Errorf("%s: %d of %d bytes, token %q", name, len(a.Text), a.Bytes, a.Token)
		}
	}
}

func TestWhenLiveAnswersEnd(t *testing.T) {
	leader, _ := serveWatches(t, 40)
	rep, err := leader.backend.Serving()
	if err != nil {
		t.Fatal(err)
	}

	waiting := liveQuery{Program: "app", Method: "Fill", Seen: "x"}
	for name, tc := range map[string]struct {
		other liveQuery
		want  time.Duration
	}{
		"no change":      {other: waiting, want: confirmTime + gatherTime},
		"a new answer":   {other: liveQuery{Program: "app", Method: "Fill"}, want: gatherTime},
		"a stale answer": {other: liveQuery{Program: "app", Method: "Fill", Seen: "x", IsStale: true}, want: gatherTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now() // in virtual time
			_, err := leader.awaitAny(t.Context(), rep, []liveQuery{waiting, tc.other})
			if took := time.Since(began); err != nil || took != tc.want {
				t.Errorf("%s: ended after %v, want %v: %v", name, took, tc.want, err)
			}
		})
	}
}
