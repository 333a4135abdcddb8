package transport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// session numbers the updates of one caller at a time. The cluster runs each number once, and keeps its result.
type session struct {
	id, sequence uint64
	identity     string // of its cluster
}

// update runs a method at most once. args and results are pointers, so that encoding/json finds all their methods.
func (c *Client) update(ctx context.Context, method string, args []any, results ...any) error {
	body, err := json.Marshal(args)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", method, ErrRefused, err)
	}

	for s := c.idleSession(); ; s = nil {
		if s == nil {
			opened, _ := c.send(ctx, "sessions", nil, nil)
			if opened.Outcome != "ok" {
				return fmt.Errorf("%s: %w: open a session: %w", method, ErrRefused, opened.cause)
			}
			s = &session{id: opened.Session, identity: opened.identity}
		}

		s.sequence++
		r, unclear := c.send(ctx, c.path("update", method), s.header(), body)
		if !r.endsSession() {
			c.release(s)
		} else if !unclear {
			continue // no attempt has run, so a new session is safe
		}

		// Only a result from the session says what has become of an unclear attempt.
		if unclear && (r.Status == "" || r.endsSession()) {
			return fmt.Errorf("%s: %w: %w", method, ErrUnknown, r.cause)
		}
		return r.decode(method, results)
	}
}

// query runs a method that sees every completed update. It changes nothing, so it needs no session.
func (c *Client) query(ctx context.Context, method string, args []any, results ...any) error {
	body, err := json.Marshal(args)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", method, ErrRefused, err)
	}
	r, _ := c.send(ctx, c.path("query", method), nil, body)
	return r.decode(method, results)
}

func (c *Client) path(kind, method string) string {
	return url.PathEscape(c.program) + "/" + kind + "/" + url.PathEscape(method) + "?errors=names"
}

// idleSession returns the session that was used last, or nil.
func (c *Client) idleSession() (s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.idle) - 1; last >= 0 {
		s, c.idle = c.idle[last], c.idle[:last]
	}
	return s
}

func (c *Client) release(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = append(c.idle, s)
}

func (s *session) header() http.Header {
	return http.Header{
		"Lockstep-Session":  {strconv.FormatUint(s.id, 10)},
		"Lockstep-Sequence": {strconv.FormatUint(s.sequence, 10)},
		"Lockstep-Identity": {s.identity},
	}
}

// decode stores the method's results, or returns the call's error.
func (r *response) decode(method string, results []any) error {
	switch r.Outcome {
	case "ok":
		if err := decodeResults(r.Result, results); err != nil {
			return fmt.Errorf("%s: %w: %w", method, ErrResultLost, err)
		}
		return nil
	case "error":
		return &MethodError{text: r.Error, names: r.ErrorIs}
	case "panic":
		return fmt.Errorf("%s: %w: %w", method, ErrPanic, r.cause)
	case "ran":
		return fmt.Errorf("%s: %w: %w", method, ErrResultLost, r.cause)
	default:
		return fmt.Errorf("%s: %w: %w", method, ErrRefused, r.cause)
	}
}

// decodeResults reads one result as itself, and several as an array.
func decodeResults(text json.RawMessage, results []any) error {
	values := []json.RawMessage{text}
	if len(results) > 1 && (json.Unmarshal(text, &values) != nil || len(values) != len(results)) {
		return errors.New("the method has another number of results: generate the client again")
	}
	for i, result := range results {
		if err := json.Unmarshal(values[i], result); err != nil {
			return err
		}
	}
	return nil
}
