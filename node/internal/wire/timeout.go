package wire

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// MaxTimeout bounds the time that a client can give a request.
const MaxTimeout = time.Hour

// ParseTimeout reads how long a client waits. where names the text's place for an error.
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

// SetTimeout tells the receiver of a request how much time it has.
func SetTimeout(r *http.Request) {
	if left := TimeLeft(r.Context()); left != "" {
		r.Header.Set(HeaderTimeout, left)
	}
}

// TimeLeft is a little less than a sender waits, so that the answer comes in time; "" if it waits for ever.
func TimeLeft(ctx context.Context) string {
	end, set := ctx.Deadline()
	if !set {
		return ""
	}
	left := time.Until(end)
	left -= min(left/10, 500*time.Millisecond)
	return fmt.Sprintf("%dms", max(left.Milliseconds(), 1))
}
