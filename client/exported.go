package client

import (
	"context"
	"encoding/json"
	"net/url"
)

// A client does not get this file. With it, the command cluster can make the calls of a generated client.

// Update does what the generated method of an update does. args and results are pointers.
func Update(ctx context.Context, c *Client, method string, args []any, results ...any) error {
	return c.update(ctx, method, args, results...)
}

// Query is like Update, for a query.
func Query(ctx context.Context, c *Client, method string, args []any, results ...any) error {
	return c.query(ctx, method, args, results...)
}

// Watch is like Query, for the watch of a query with one result.
func Watch[T any](ctx context.Context, c *Client, method string, args []any) (answers func(func(T, error) bool)) {
	watchQuery(ctx, c, method, args, 1, &answers)
	return answers
}

// Answer is an answer of a watch, as the HTTP API has it.
type Answer struct {
	Outcome string          `json:"outcome"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   string          `json:"error,omitempty"`
}

// WatchJSON yields the answers of a query whose arguments are in JSON. It returns the error that has ended the watch,
// or nil if yield has.
func WatchJSON(ctx context.Context, c *Client, method string, args []byte, yield func(Answer) bool) (err error) {
	path := url.PathEscape(c.program) + "/watch/" + url.PathEscape(method) + "?"
	c.followAnswers(ctx, path, args, func(r *response) bool {
		if r.Token == "" {
			err = r.cause
			return false
		}
		return yield(Answer{Outcome: r.Outcome, Result: r.Result, Error: r.Error})
	})
	return err
}
