package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

const (
	attemptTimeout = 10 * time.Second
	retryPause     = 100 * time.Millisecond
)

// Client calls one Go program through a cluster's HTTP API. It makes one call at a time: give each goroutine its own.
type Client struct {
	URLs    []string // of the replicas, such as http://127.0.0.1:8001
	Program string
	Token   string // for a cluster with tokens

	replica           int    // the index of the URL in use
	session, sequence uint64 // session is 0 until one is open
}

// CallError is the failure of a call.
type CallError struct {
	// Outcome is "error" if the method returned an error, "panic" if it panicked, "refused" if it certainly did not
	// run, "unknown" if it may have run, and "ran" if it ran but its result is lost.
	Outcome string
	Text    string
}

func (e *CallError) Error() string { return e.Outcome + ": " + e.Text }

// response is the body of every response.
type response struct {
	Outcome string
	Result  json.RawMessage
	Error   string
	Session uint64
	Status  string // empty unless the replicas have agreed on the outcome
}

// Update runs a method at most once, and stores its result in result, unless that is nil. It retries until it knows the
// outcome or ctx ends.
func (c *Client) Update(ctx context.Context, result any, method string, args ...any) error {
	if c.session == 0 {
		opened := c.retry(ctx, "sessions", nil, nil)
		if opened.Outcome != "ok" {
			return &CallError{Outcome: "refused", Text: "open a session: " + opened.Error}
		}
		c.session, c.sequence = opened.Session, 0
	}

	// Every attempt has the same number. The cluster runs one of them, and answers the others with its result.
	c.sequence++
	header := http.Header{
		"Lockstep-Session":  {strconv.FormatUint(c.session, 10)},
		"Lockstep-Sequence": {strconv.FormatUint(c.sequence, 10)},
	}
	r := c.retry(ctx, c.Program+"/update/"+method, header, args)

	// This call must not be repeated in a new session, where it could run again. The next one may use one.
	if r.Status == "session-expired" {
		c.session = 0
	}
	return r.decode(result)
}

// Query runs a query that sees every completed update. It needs no session, since it changes nothing.
func (c *Client) Query(ctx context.Context, result any, method string, args ...any) error {
	return c.retry(ctx, c.Program+"/query/"+method, nil, args).decode(result)
}

func (r response) decode(result any) error {
	if r.Outcome != "ok" {
		return &CallError{Outcome: r.Outcome, Text: r.Error}
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(r.Result, result)
}

// retry sends a request to one replica after the other, until the response is final or ctx ends.
func (c *Client) retry(ctx context.Context, path string, header http.Header, args []any) response {
	body, err := json.Marshal(append([]any{}, args...))
	if err != nil {
		return response{Outcome: "refused", Error: err.Error()}
	}

	mayHaveRun := false
	for {
		code, r, err := c.post(ctx, path, header, body)
		if err != nil {
			r = response{Outcome: "unknown", Error: err.Error()}
		}

		// A replica's refusal is about this attempt only. An earlier one may still have run.
		mayHaveRun = mayHaveRun || r.Outcome == "unknown"
		if mayHaveRun && r.Status == "" {
			r.Outcome = "unknown"
		}
		if err == nil && !isTransient(code) {
			return r
		}

		c.replica = (c.replica + 1) % len(c.URLs)
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return r
		}
	}
}

func isTransient(code int) bool {
	return code == http.StatusTooManyRequests || code == http.StatusServiceUnavailable ||
		code == http.StatusGatewayTimeout
}

// post makes one attempt.
func (c *Client) post(ctx context.Context, path string, header http.Header, body []byte) (int, response, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	url := c.URLs[c.replica] + "/v2/json/" + path
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return 0, response{Outcome: "refused", Error: err.Error()}, nil
	}
	if header != nil {
		request.Header = header.Clone()
	}
	if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}

	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, response{}, err
	}
	defer answer.Body.Close()

	var r response
	if err := json.NewDecoder(answer.Body).Decode(&r); err != nil {
		return 0, response{}, fmt.Errorf("read the response (%s): %w", answer.Status, err)
	}
	if r.Outcome == "" {
		return 0, response{}, errors.New("the response is not from a replica: " + answer.Status)
	}
	return answer.StatusCode, r, nil
}
