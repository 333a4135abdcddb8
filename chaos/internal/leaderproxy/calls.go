package leaderproxy

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// countCalls counts the calls that a response answers. Only the replica knows whether a canister's method ran, so
// nothing is inferred from the path or the status: the replica sets a header, or a field in each line of a stream.
func (p *Proxy) countCalls(x *exchange, response *http.Response) {
	if x.call {
		x.await(-1)
	}
	// A stored result of an earlier request (mark "earlier") counts only if a previous attempt of this exchange may
	// have run the call.
	switch mark := response.Header.Get(headerCalled); {
	case x.stream:
		response.Body = &outcomeLines{ReadCloser: response.Body, exchange: x}
	case x.waits && mark == "true":
		p.countCall(time.Now())
	case mark == "true", mark == "earlier" && x.mayHaveRun:
		p.countCall(x.began)
	}
}

// await adds n to the exchange's unanswered calls; an answer subtracts one.
func (x *exchange) await(n int) {
	x.count(func(t *Traffic) {
		n = max(n, -x.awaited) // a replica may answer a line that is no message
		x.awaited += n
		t.Unanswered += uint64(n)
	})
}

// callGap is the longest pause between two calls that are recorded as one busy period. Merging calls keeps the
// list Traffic.InCall short.
const callGap = 10 * time.Millisecond

// countCall counts a call that ends now.
func (p *Proxy) countCall(began time.Time) {
	p.count(func(t *Traffic) {
		t.Calls++
		t.InCall = appendPeriod(t.InCall, Period{began, time.Now()})
	})
}

// appendPeriod appends p to periods, none of which may end after p. It merges p with the periods that overlap it or end
// at most callGap before it begins.
func appendPeriod(periods []Period, p Period) []Period {
	for len(periods) > 0 {
		last := periods[len(periods)-1]
		if p.From.Sub(last.To) > callGap {
			break
		}
		if last.From.Before(p.From) {
			p.From = last.From
		}
		periods = periods[:len(periods)-1]
	}
	return append(periods, p)
}

// messageLines wraps the request body of a stream of calls, and counts each line that is not blank as unanswered.
type messageLines struct {
	body     io.Reader
	exchange *exchange
	ended    atomic.Bool

	mu      sync.Mutex // the transport may still be reading when drain begins
	counted bool       // the current line
	lines   int
}

func (m *messageLines) Read(p []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.body.Read(p)
	for part := range bytes.Lines(p[:n]) {
		if !m.counted && len(bytes.TrimSpace(part)) > 0 {
			m.counted = true
			m.lines++
			m.exchange.await(1)
		}
		m.counted = m.counted && part[len(part)-1] != '\n'
	}
	m.ended.Store(err != nil)
	return n, err
}

// drainTime bounds the wait for the rest of a stream that has failed. Its client may keep it open.
const drainTime = 250 * time.Millisecond

// drain counts the lines that no replica has read. A refused stream without lines counts as one call, since its client
// may be waiting for the response before it sends any.
func (m *messageLines) drain(control *http.ResponseController) {
	if !m.ended.Load() && control.SetReadDeadline(time.Now().Add(drainTime)) == nil {
		_, _ = io.Copy(io.Discard, m) // the deadline or the client ends it
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.exchange.refusedStream && m.lines == 0 {
		m.exchange.await(1)
	}
}

// outcomeLines wraps the response body of a stream of calls, and counts the calls as their result lines pass through.
// Each call is recorded as taking place at the instant its result arrives. So a fault that occurs while the stream is
// open but idle does not count as overlapping a call.
type outcomeLines struct {
	io.ReadCloser
	exchange *exchange
	line     []byte // read so far of the current line
}

func (o *outcomeLines) Read(p []byte) (int, error) {
	n, err := o.ReadCloser.Read(p)
	for part := range bytes.Lines(p[:n]) {
		if o.line = append(o.line, part...); part[len(part)-1] != '\n' {
			break
		}
		var outcome struct {
			Code   int  `json:"code"`
			Called bool `json:"called"`
		}
		_ = json.Unmarshal(o.line, &outcome) // a line that is no outcome counts as nothing
		if outcome.Code != 0 && !transient(outcome.Code) {
			o.exchange.await(-1)
		}
		if outcome.Called {
			o.exchange.countCall(time.Now())
		}
		o.line = o.line[:0]
	}
	return n, err
}
