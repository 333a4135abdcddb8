package client

import (
	"context"
	"encoding/json"
	"net/url"
)

// Answer is an answer of a watch, as the HTTP API has it.
type Answer struct {
	Outcome string          `json:"outcome"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   string          `json:"error,omitempty"`
}

// WatchJSON yields the answers of a query whose arguments are in JSON. It returns the error that has ended the watch,
// or nil if yield has. It is for callers that lack the program's types, such as cluster query --watch.
func WatchJSON(ctx context.Context, c *Client, method string, args []byte, yield func(Answer) bool) (err error) {
	path := url.PathEscape(c.program.Name) + "/watch/" + url.PathEscape(method) + "?"
	c.followAnswers(ctx, path, args, func(r *response) bool {
		if r.Token == "" {
			err = r.cause
			return false
		}
		return yield(Answer{Outcome: r.Outcome, Result: r.Result, Error: r.Error})
	})
	return err
}
