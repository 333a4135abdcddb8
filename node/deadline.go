package node

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// maxRequestTime bounds the time that a client can give a request.
const maxRequestTime = time.Hour

// timed bounds each request by the time that its client has for it, which the header Lockstep-Timeout says, or by Config.RequestTimeout.
func (s *server) timed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == streamPath && r.Method == http.MethodPost { // each of its messages has a time of its own
			next.ServeHTTP(w, r)
			return
		}
		limit, err := requestTime(r, s.cfg.RequestTimeout)
		if err != nil {
			s.failCall(w, err)
			return
		}
		start := time.Now()
		ctx, cancel := context.WithDeadline(r.Context(), start.Add(limit))
		defer cancel()
		connection := http.NewResponseController(w)
		if r.ContentLength != 0 {
			_ = connection.SetReadDeadline(start.Add(stalledAfter)) // a test's recorder has none
		}
		_ = connection.SetWriteDeadline(start.Add(2*limit + headerTimeout))
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

func requestTime(r *http.Request, usual time.Duration) (time.Duration, error) {
	return parseTime("header "+headerWithin, r.Header.Get(headerWithin), usual)
}

// parseTime reads how long a client waits. where names the text's place for an error.
func parseTime(where, text string, usual time.Duration) (time.Duration, error) {
	if text == "" {
		return usual, nil
	}
	limit, err := time.ParseDuration(text)
	if err != nil || limit <= 0 {
		return 0, bad("%s is %q, must be a time such as 90s or 5m", where, text)
	}
	return min(limit, maxRequestTime), nil
}

// tellTime tells the receiver of a request how much time it has.
func tellTime(r *http.Request) {
	if left := timeLeft(r.Context()); left != "" {
		r.Header.Set(headerWithin, left)
	}
}

// timeLeft is a little less than a sender waits, so that the answer comes in time; "" if it waits for ever.
func timeLeft(ctx context.Context) string {
	end, set := ctx.Deadline()
	if !set {
		return ""
	}
	left := time.Until(end)
	left -= min(left/10, 500*time.Millisecond)
	return fmt.Sprintf("%dms", max(left.Milliseconds(), 1))
}
