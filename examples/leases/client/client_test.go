package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The proxy of cluster chaos hides most failures from a command, so this test scripts them.
func TestRetries(t *testing.T) {
	responses := map[string]struct {
		code int
		body string
	}{
		"ok":        {200, `{"outcome":"ok","result":18446744073709551615,"status":"replied"}`},
		"error":     {422, `{"outcome":"error","error":"busy","status":"replied"}`},
		"cut":       {200, `{"outcome":"ok","res`},
		"no-leader": {503, `{"outcome":"refused"}`},
		"unknown":   {504, `{"outcome":"unknown"}`},
		"forbidden": {403, `{"outcome":"refused"}`},
		"expired":   {410, `{"outcome":"unknown","status":"session-expired"}`},
	}
	for _, test := range []struct{ script, outcome, sent string }{
		{script: "no-leader cut unknown ok", outcome: "ok", sent: "1.1 1.1 1.1 1.1 1.2"},
		{script: "unknown error", outcome: "error", sent: "1.1 1.1 1.2"},
		{script: "forbidden", outcome: "refused", sent: "1.1 1.2"},
		{script: "cut forbidden", outcome: "unknown", sent: "1.1 1.1 1.2"},
		{script: "expired", outcome: "unknown", sent: "1.1 2.1"},
	} {
		t.Run(test.script, func(t *testing.T) {
			t.Parallel()
			script, sessions := strings.Fields(test.script+" ok"), 0
			var sent []string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/v2/json/sessions" {
					sessions++
					fmt.Fprintf(w, `{"outcome":"ok","session":%d}`, sessions)
					return
				}
				response := responses[script[min(len(sent), len(script)-1)]]
				sent = append(sent, r.Header.Get("Lockstep-Session")+"."+r.Header.Get("Lockstep-Sequence"))
				w.WriteHeader(response.code)
				fmt.Fprint(w, response.body)
			}))
			defer server.Close()
			c := &Client{URLs: []string{server.URL}, Program: "leases"}

			outcome := "ok"
			var failure *CallError
			if errors.As(c.Update(t.Context(), nil, "First"), &failure) {
				outcome = failure.Outcome
			}
			var result uint64
			if err := c.Update(t.Context(), &result, "Second"); err != nil || result != 1<<64-1 {
				t.Errorf("the next call: %d, %v", result, err)
			}
			if got := strings.Join(sent, " "); outcome != test.outcome || got != test.sent {
				t.Errorf("got %s after %s, want %s after %s", outcome, got, test.outcome, test.sent)
			}
		})
	}
}
