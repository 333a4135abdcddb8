package fsm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// OutcallResult is the result of an HTTP outcall after the transform function has run: either one replica's own result,
// or the one that the replicas have agreed on.
type OutcallResult struct {
	// Code is 0 for a Reply, and otherwise the reject code that goes with Text.
	Code  uint32
	Text  string
	Reply []byte
	// Failed is set if the replica got no response. Such a result is not compared with others.
	Failed bool
}

// maxOutcallText bounds the text of a reject.
const maxOutcallText = 1024

func outcallReject(code uint32, format string, args ...any) OutcallResult {
	text := "http_request: " + frozen.Sprintf(format, args...)
	return OutcallResult{Code: code, Text: strings.ToValidUTF8(text[:min(len(text), maxOutcallText)], "?")}
}

// ErrOutcallRefused marks an HTTP outcall's failure as permanent, so that retrying would not help. An example is a
// request to a host that is not allowed.
var ErrOutcallRefused = errors.New("refused")

// FailedOutcall returns the result of an outcall whose HTTP request failed with err. It is a reject with the code
// SYS_FATAL if err matches ErrOutcallRefused, and SYS_TRANSIENT otherwise.
func FailedOutcall(err error) OutcallResult {
	r := outcallReject(codeTransient, "%v", err)
	if r.Failed = true; errors.Is(err, ErrOutcallRefused) {
		r.Code = codeFatal
	}
	return r
}

func (r OutcallResult) result() Result {
	if r.Code != 0 {
		return Result{Status: StatusRejected, RejectCode: r.Code, Text: r.Text}
	}
	return Result{Status: StatusReplied, Reply: r.Reply}
}

// Transform checks a response against the limits and runs the outcall's transform on the newest published state. It
// may run concurrently with rounds. An error means that this replica cannot answer.
func (m *Machine) Transform(o Outcall, response *HTTPResponse) (_ OutcallResult, err error) {
	p, err := m.acquire()
	if err != nil {
		return OutcallResult{}, err
	}
	defer func() {
		m.stopIfUnreadable(err)
		err = errors.Join(err, m.release(p))
	}()
	defer pagetrie.CatchUnreadable(&err)
	return m.transform(p, o, response)
}

// transform is like Transform, but uses the published state p. It runs the canister's transform function as a query
// whose caller is the management canister.
func (m *Machine) transform(p *published, o Outcall, response *HTTPResponse) (OutcallResult, error) {
	h, c := o.Request, p.state.canister(o.Key.From)
	switch err := response.check(h.MaxResponseBytes); {
	case err != nil:
		return outcallReject(codeFatal, "the response is too large: %v", err), nil
	case !h.transforms:
		return OutcallResult{Reply: encodeResponse(httpResponseType, response, nil)}, nil
	case c == nil:
		return outcallReject(codeDestination, "the calling canister was deleted"), nil
	}
	env := c.env(&p.state, nil)
	env.Log, env.NoCertificate = m.logOf(c.ID), true
	arg := encodeResponse(transformArgType, response, h.context)
	outcome, err := m.queryIn(p, c, env, canister.Message{Method: h.transform, Arg: arg})
	if err != nil {
		return OutcallResult{}, fmt.Errorf("transform %s of canister %s: %w", h.transform, c.Name, err)
	}
	switch r := resultOf(outcome, 0); {
	case r.Status == StatusRejected:
		return outcallReject(codeReject, "transform %+q rejected: %s", h.transform, r.Text), nil
	case r.Status != StatusReplied:
		return outcallReject(codeError, "transform %+q: %s", h.transform, cmp.Or(r.Text, r.Status.String())), nil
	case len(r.Reply) > h.MaxResponseBytes:
		return outcallReject(codeFatal, "the transformed response has %d bytes, and max_response_bytes is %d",
			len(r.Reply), h.MaxResponseBytes), nil
	}
	return OutcallResult{Reply: outcome.Reply}, nil
}

// ReplicaResult is an OutcallResult with the name of its replica.
type ReplicaResult struct {
	Replica string
	OutcallResult
}

// AgreeOnOutcall combines the replicas' results of an HTTP outcall into one. If at least quorum replicas got a response
// and all responses are equal, it returns that response. If two responses differ, it returns a reject that describes
// the difference. If too few replicas got one, it returns the first failure. results must have at least quorum
// elements.
func AgreeOnOutcall(results []ReplicaResult, quorum int) OutcallResult {
	failed := func(r ReplicaResult) bool { return r.Failed }
	responses := slices.DeleteFunc(slices.Clone(results), failed)
	for _, r := range responses {
		if first := responses[0]; r.Code != first.Code || r.Text != first.Text || !bytes.Equal(r.Reply, first.Reply) {
			what, a, b := outcallDifference(first.OutcallResult, r.OutcallResult)
			return outcallReject(codeTransient, "No consensus could be reached. Replicas had different responses, "+
				"in %s: %s has %s, %s has %s. A transform must remove what differs",
				what, first.Replica, a, r.Replica, b)
		}
	}
	if len(responses) >= quorum {
		return responses[0].OutcallResult
	}
	r := results[slices.IndexFunc(results, failed)]
	if len(responses) > 0 {
		r.Text += fmt.Sprintf(" (at %s; %d of the %d replicas needed got a response)",
			r.Replica, len(responses), quorum)
	}
	return r.OutcallResult
}

// outcallDifference describes the first difference between two unequal results. what names the part that differs, such
// as "the status", and inA and inB are its values in a and b.
func outcallDifference(a, b OutcallResult) (what, inA, inB string) {
	if a.Code != 0 || b.Code != 0 {
		show := func(r OutcallResult) string {
			if r.Code == 0 {
				return "a response"
			}
			return frozen.Sprintf("the reject %.200q", r.Text)
		}
		return "their outcomes", show(a), show(b)
	}
	x, errX := parseHTTPResponse(a.Reply)
	y, errY := parseHTTPResponse(b.Reply)
	if errX != nil || errY != nil {
		return bytesDifference("the transform's reply", a.Reply, b.Reply)
	}
	if x.Status != y.Status {
		return "the status", fmt.Sprint(x.Status), fmt.Sprint(y.Status)
	}
	inX, inY := x.headerValues(), y.headerValues()
	for _, h := range slices.Concat(x.Headers, y.Headers) {
		// If the bodies differ, skip content-length and report the difference in the bodies instead.
		if !slices.Equal(inX[h.Name], inY[h.Name]) && (h.Name != "content-length" || bytes.Equal(x.Body, y.Body)) {
			return frozen.Sprintf("header %.64q", h.Name), showValues(inX[h.Name]), showValues(inY[h.Name])
		}
		delete(inX, h.Name)
		delete(inY, h.Name)
	}
	if !bytes.Equal(x.Body, y.Body) {
		return bytesDifference("the body", x.Body, y.Body)
	}
	return bytesDifference("the order of headers or the encoding", a.Reply, b.Reply)
}

func (p *HTTPResponse) headerValues() map[string][]string {
	values := map[string][]string{}
	for _, h := range p.Headers {
		values[h.Name] = append(values[h.Name], h.Value)
	}
	return values
}

func showValues(values []string) string {
	if values == nil {
		return "none"
	}
	return frozen.Sprintf("%.100q", strings.Join(values, ", "))
}

// bytesDifference shows the bytes around the first offset at which a and b differ.
func bytesDifference(name string, a, b []byte) (what, inA, inB string) {
	const before, after = 16, 24
	at := 0
	for at < min(len(a), len(b)) && a[at] == b[at] {
		at++
	}
	show := func(s []byte) string { return fmt.Sprintf("%+q", s[max(at-before, 0):min(at+after, len(s))]) }
	return fmt.Sprintf("byte %d of %s", at, name), show(a), show(b)
}
