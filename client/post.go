package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// readStep bounds each read of a response, so that a slow one shows its progress. In net/http, a read of a chunked body
// returns only when its buffer is full or the chunk has ended.
const readStep = 4 << 10

func (call *callRequest) header(token string) http.Header {
	header := tokenHeader(token)
	if s := call.session; s.id != 0 {
		header.Set("Lockstep-Session", strconv.FormatUint(s.id, 10))
		header.Set("Lockstep-Sequence", strconv.FormatUint(s.sequence, 10))
		header.Set("Lockstep-Identity", s.identity)
	}
	return header
}

// post sends the leg as a request of its own. If it is a poll, the replica may hold it for the time wait.
func (l *leg) post(client *http.Client, wait time.Duration, header http.Header) *response {
	call, to := l.attempt.call, l.attempt.to
	address := to.url + "/v2/json/" + call.path
	if call.poller != nil {
		address += "&wait=" + max(wait, time.Millisecond).String() // a replica takes no wait of 0
	}

	var dialing, connected atomic.Bool
	ctx := httptrace.WithClientTrace(l.ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialing.Store(true) },
		GotConn: func(info httptrace.GotConnInfo) {
			connected.Store(true)
			l.isReused.Store(info.Reused)
		},
	})
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(call.body))
	if err = errors.Join(err, ctx.Err()); err != nil {
		return &response{Outcome: "refused", cause: err}
	}
	request.Header = header

	// A RoundTripper that does not trace its connections may always have sent the request.
	answer, err := client.Do(request)
	if err != nil && dialing.Load() && !connected.Load() {
		return &response{Outcome: "refused", cause: err}
	} else if err != nil {
		return &response{Outcome: "unknown", cause: err}
	}
	defer answer.Body.Close()
	to.isMultiplexed.Store(answer.ProtoMajor == 2)

	body := &arrivingBody{from: answer.Body, leg: l}
	if call.poller != nil && showsLeader(answer.StatusCode, answer.Header) {
		body.heard = call.heard
	}
	text, err := io.ReadAll(body)
	if err != nil {
		return &response{Outcome: "unknown", cause: fmt.Errorf("read the response of %s: %w", to.url, err)}
	}
	return parseResponse(to.url, answer.StatusCode, answer.Header, text)
}

// arrivingBody is the body of a response. It reports its progress.
type arrivingBody struct {
	from   io.Reader
	leg    *leg
	heard  *contact // or nil
	length int
}

func (b *arrivingBody) Read(p []byte) (int, error) {
	n, err := b.from.Read(p[:min(len(p), readStep)])
	b.length += n
	if n > 0 && b.heard != nil {
		b.heard.note()
	}
	if n > 0 && err == nil {
		b.leg.progress(b.length)
	}
	return n, err
}

// parseResponse reads the body of a response from the URL base.
func parseResponse(base string, code int, header http.Header, text []byte) *response {
	r := &response{code: code, header: header, size: len(text)}
	if json.Unmarshal(text, r) != nil || r.Outcome == "" {
		status := fmt.Sprint(code, " ", http.StatusText(code))
		err := fmt.Errorf("%s does not answer like a replica: %s, %.100q", base, status, text)
		return &response{Outcome: "unknown", code: code, isForeign: true, cause: err}
	}

	// That advice is about one attempt. After an unclear one, calling again could run the update twice.
	r.cause = errors.New(strings.TrimSuffix(r.Error, "; try again"))
	return r
}
