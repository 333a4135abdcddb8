package wire

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// MaxTimeout bounds the timeout that a client may request.
const MaxTimeout = time.Hour

// ParseTimeout parses a client's timeout, or returns usual if text is empty. where names the field in errors.
func ParseTimeout(where, text string, usual time.Duration) (time.Duration, error) {
	if text == "" {
		return usual, nil
	}
	limit, err := time.ParseDuration(text)
	if err != nil || limit <= 0 {
		return 0, BadRequest("%s is %q, must be a time such as 90s or 5m", where, text)
	}
	return min(limit, MaxTimeout), nil
}

// SetTimeout sets HeaderTimeout from the deadline of the request's context.
func SetTimeout(r *http.Request) {
	if left := TimeLeft(r.Context()); left != "" {
		r.Header.Set(HeaderTimeout, left)
	}
}

// TimeLeft formats slightly less than the time until the deadline of ctx, so that the response arrives in time. It
// returns "" if there is no deadline.
func TimeLeft(ctx context.Context) string {
	end, set := ctx.Deadline()
	if !set {
		return ""
	}
	left := time.Until(end)
	left -= min(left/10, 500*time.Millisecond)
	return strconv.FormatInt(max(left.Milliseconds(), 1), 10) + "ms"
}
