package leaderproxy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// callKey is equal for all attempts of one call.
type callKey [sha256.Size]byte

func (x *exchange) key(r *http.Request) (key callKey) {
	h := sha256.New()
	fmt.Fprintln(h, r.Method, r.URL.RequestURI(), r.Header.Get(headerSession), r.Header.Get(headerSequence))
	h.Write(x.body)
	h.Sum(key[:0])
	return key
}

// RoundTrip sends a request once, to the front's replica.
func (f *front) RoundTrip(r *http.Request) (*http.Response, error) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	if err := x.readBody(r); err != nil {
		return nil, err
	}
	x.upgraded = true // no request is sent twice, so a web site may run its update at once
	f.begin(x, r)

	response, err := f.transport.RoundTrip(x.request(r.Context(), r, f.replica()))
	if err != nil {
		return nil, err
	}

	// Only the attempt that has run an update loses its reply. So a client that retries a single request once in its
	// session is correct. A loss may break a stream, and so hit the other calls in it.
	mark := response.Header.Get(headerCalled)
	if x.update && mark == "true" {
		if lost := f.losses.next(); lost != nil {
			response.Body.Close()
			return nil, lost
		}
	}

	// A canister's page may have any status and body.
	var body []byte
	describesCluster := !x.call && (x.local || r.URL.Path == "/v1/members")
	isOwn := mark == "" && (response.StatusCode >= http.StatusBadRequest || describesCluster)
	if isOwn {
		if body, err = f.replaceAddresses(response); err != nil {
			return nil, err
		}
	}

	switch {
	case x.probe:
	case isOwn && transient(response.StatusCode):
		f.noteFailure(x, r, response.StatusCode, body)
	default:
		f.countCalls(x, response)
		f.count(func(*Traffic) { delete(f.open, x.callKey) })
	}
	return response, nil
}

// openCall describes the failed attempts with one callKey. An answer to a further attempt settles them all.
//
// An update outside a session has none: a further attempt is another update, and does not answer the first.
type openCall struct {
	began time.Time
	// unanswered is its share of Traffic.Unanswered. That is 1 in a session. Otherwise each attempt may have been a
	// call that the client has given up.
	unanswered uint64
}

// begin notes the start of an attempt. A retry in a session continues its call.
func (f *front) begin(x *exchange, r *http.Request) {
	x.began = time.Now()
	if !x.repeatable() {
		return // it has no openCall, and so needs no key
	}

	x.callKey = x.key(r)
	f.count(func(t *Traffic) {
		if open, isRetry := f.open[x.callKey]; isRetry && x.once {
			t.Repeated++
			x.began = open.began
			x.mayHaveRun = true
		}
	})
}

// leaveUnanswered counts an attempt without an answer in a field of Traffic, and reports whether it was the first.
func (f *front) leaveUnanswered(x *exchange, field *uint64) (isFirst bool) {
	f.count(func(*Traffic) { *field++ })
	if !x.call || !x.repeatable() {
		return true
	}

	x.await(-1)
	f.count(func(*Traffic) {
		open := f.open[x.callKey]
		if isFirst = open.unanswered == 0; isFirst || !x.once {
			f.open[x.callKey] = openCall{began: x.began, unanswered: open.unanswered + 1}
		}
	})
	return isFirst
}

// replaceAddresses puts the fronts' addresses into a replica's response, and returns its new body. A client that
// follows a hint at the leader would otherwise bypass the proxy.
func (f *front) replaceAddresses(response *http.Response) ([]byte, error) {
	body, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return nil, err
	}
	for i, replica := range f.Replicas {
		body = bytes.ReplaceAll(body, []byte(strconv.Quote(replica)), []byte(strconv.Quote(f.Fronts[i])))
	}

	response.Body = io.NopCloser(bytes.NewReader(body))
	if response.Request.Method != http.MethodHead {
		response.Header.Set("Content-Length", strconv.Itoa(len(body)))
	}
	return body, nil
}

// noteFailure records a response which says that the cluster could not answer.
func (f *front) noteFailure(x *exchange, r *http.Request, code int, body []byte) {
	var reported failure
	_ = json.Unmarshal(body, &reported) // the IC interface answers in text
	reason := textfile.Shorten(cmp.Or(reported.Error, http.StatusText(code)), maxShown)

	field, what := &f.traffic.Refused, "refusal"
	if code == http.StatusGatewayTimeout {
		field, what = &f.traffic.Unknown, "unknown outcome"
	}
	if f.leaveUnanswered(x, field) {
		f.Note(f.number, fmt.Sprintf("%s of %s: %d, %s", what, x.title(r), code, reason))
	}
}

// fail ends a request without a replica's response.
func (f *front) fail(w http.ResponseWriter, r *http.Request, err error) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	if errors.Is(err, errTooLarge) {
		f.giveUp(w, r, err)
		return
	}

	if x.probe || x.isEndOfWatch(r) {
		panic(http.ErrAbortHandler)
	}

	lost, isLost := errors.AsType[*loss](err)
	if isLost {
		f.leaveUnanswered(x, &f.traffic.Lost)
		f.Note(f.number, fmt.Sprintf("lost reply to %s: it ran, and %v", x.title(r), lost))
	} else if f.leaveUnanswered(x, &f.traffic.Unknown) {
		reason := "the connection broke"
		if context.Cause(r.Context()) == context.Canceled {
			reason = "the command stopped waiting"
		}
		f.Note(f.number, fmt.Sprintf("unknown outcome of %s: %s", x.title(r), reason))
	}

	switch lost {
	case lostToTimeout:
		writeFailure(w, http.StatusGatewayTimeout, failure{"no answer in time; the request may have run", unknown})
		return
	case lostToSilence:
		ctxwait.Sleep(r.Context(), silence)
	}
	panic(http.ErrAbortHandler) // it closes the connection
}

// maxShown bounds an argument or a reason in a note, in characters.
const maxShown = 80

// title names a request for a note, as in `app.Add ["a"] (message 4 of session 7)`.
func (x *exchange) title(r *http.Request) string {
	text := r.Method + " " + r.URL.Path
	if parts := strings.Split(r.URL.Path, "/"); len(parts) == 6 && programRoute.MatchString(r.URL.Path) {
		text = parts[3] + "." + parts[5]
		if arg := bytes.TrimSpace(x.body); len(arg) > 0 && utf8.Valid(arg) && !bytes.HasPrefix(arg, []byte("DIDL")) {
			text += " " + textfile.Shorten(string(arg), maxShown)
		}
	}

	if x.once && r.Header.Get(headerSession) != "" {
		text += fmt.Sprintf(" (message %s of session %s)", r.Header.Get(headerSequence), r.Header.Get(headerSession))
	} else if x.update {
		text += " (without a session)"
	}
	return textfile.Escape(textfile.Shorten(text, 3*maxShown), "")
}
