package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// CallCount counts the calls of one method that had the same outcome.
type CallCount struct {
	// Method is a canister's method, such as kv.put, or a lifecycle change, such as kv:stop.
	Method string `json:"method"`
	// Query is set for calls sent as queries, which do not go through the Raft log.
	Query bool `json:"query,omitempty"`
	// Ended is the outcome of the calls: the response's status, such as "replied", "trapped" or "refused". For calls
	// without a response it is "not-taken" if they certainly had no effect, and "unknown" otherwise.
	Ended string `json:"ended"`
	Calls uint64 `json:"calls"`
	// Errors is the number of those calls that replied with an error: a Go method's error, or a Candid variant's case
	// Err or Error.
	Errors uint64 `json:"errors,omitempty"`
	// Reason is the most common reason given, or "". If Errors is not 0, it is the most common error. A trap in the
	// place of a function that is missing on wasip1 takes precedence.
	Reason string `json:"reason,omitempty"`
}

// maxReasons limits the distinct reasons counted per method and outcome. Further reasons are dropped.
const maxReasons = 64

// CallCounts counts calls by method and outcome.
type CallCounts map[callEnd]*callCount

type callEnd struct {
	method string
	query  bool
	ended  string
}

type callCount struct {
	calls, errors uint64
	// unkept counts the retries whose session had not kept their long reply.
	unkept              uint64
	reasons, errorTexts tally
	missing             string // the first reason for which callresult.Missing holds
}

// tally counts up to maxReasons different texts.
type tally map[string]uint64

func (t *tally) add(text string) {
	if *t == nil {
		*t = tally{}
	}
	if len(*t) < maxReasons || (*t)[text] > 0 {
		(*t)[text]++
	}
}

func (t tally) commonest() (most string) {
	for _, text := range slices.Sorted(maps.Keys(t)) {
		if t[text] > t[most] {
			most = text
		}
	}
	return most
}

// Add counts one call described by c, ignoring c.Calls and c.Errors.
func (counts CallCounts) Add(c CallCount) { counts.AddReply(c, nil) }

// AddReply is like Add, and also counts the call's reply if it is an error.
func (counts CallCounts) AddReply(c CallCount, reply []byte) {
	key := callEnd{c.Method, c.Query, c.Ended}
	n := counts[key]
	if n == nil {
		n = &callCount{}
		counts[key] = n
	}
	n.calls++

	if callresult.Of(c.Ended, reply, nil) == callresult.ErrorReply {
		n.errors++
		n.errorTexts.add(calltext.Error(reply))
	} else if c.Reason != "" {
		n.reasons.add(c.Reason)
		if n.missing == "" && callresult.Missing(c.Reason) != "" {
			n.missing = c.Reason
		}
		if c.Ended == "replied" { // no other reply has a reason
			n.unkept++
		}
	}
}

// List returns the counts sorted by method, then by descending frequency.
func (counts CallCounts) List() []CallCount {
	var out []CallCount
	for key, n := range counts {
		count := CallCount{Method: key.method, Query: key.query, Ended: key.ended, Calls: n.calls, Errors: n.errors,
			Reason: cmp.Or(n.missing, n.errorTexts.commonest(), n.reasons.commonest())}
		if n.errors > 0 && n.errors+n.unkept == n.calls { // a reply that was never seen is no evidence of a success
			count.Errors = n.calls
		}
		out = append(out, count)
	}
	slices.SortFunc(out, func(a, b CallCount) int {
		return cmp.Or(cmp.Compare(a.Title(), b.Title()), cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Ended, b.Ended))
	})
	return out
}

// Title returns the method's name for tables.
func (c CallCount) Title() string {
	method := textfile.Escape(c.Method, "")
	if c.Query {
		return method + " (query)"
	}
	return method
}

func (c CallCount) subject() wording.Text { return wording.Titled(c.Title()) }

// maxShortReason bounds a reason in a line of text, in bytes.
const maxShortReason = 120

// ShortReason returns the reason, shortened to one line.
func (c CallCount) ShortReason() string {
	reason := strings.Join(strings.Fields(rejects.Brief(c.Reason)), " ")
	if len(reason) > maxShortReason {
		reason = strings.ToValidUTF8(reason[:maxShortReason], "") + "…"
	}
	return textfile.Escape(reason, "")
}

// carriedOut reports whether the canister executed the call without rejecting it or trapping.
func (c CallCount) carriedOut() bool {
	return callresult.Of(c.Ended, nil, nil) != callresult.Failed
}

// succeeded reports whether one of the calls was carried out, and did not reply with an error.
func (c CallCount) succeeded() bool { return c.carriedOut() && (c.Errors == 0 || c.Errors < c.Calls) }

func (c CallCount) unanswered() bool {
	return c.Ended == notTaken || c.Ended == history.Unknown.String()
}

// deciding returns a copy of the calls of which one must succeed: the updates, or in a run without any, the queries.
func deciding(calls []CallCount) (what string, sent []CallCount) {
	methods := slices.DeleteFunc(slices.Clone(calls), func(c CallCount) bool { return isLifecycle(c.Method) })
	updates := slices.DeleteFunc(slices.Clone(methods), func(c CallCount) bool { return c.Query })
	if len(updates) == 0 {
		return "query", methods
	}
	return "update", updates
}

// NothingDone returns an explanation if updates were sent and none was carried out, and "" otherwise. The explanation
// names the most common outcome. In a run without updates, the same test is applied to the queries. Replies with errors
// are left to OnlyErrors. It also explains a call that has reached a function that is missing on wasip1.
func NothingDone(calls []CallCount) string { return nothingDone(calls).String() }

func nothingDone(calls []CallCount) wording.Text {
	for _, c := range calls {
		if missing := callresult.Missing(c.Reason); missing != "" {
			return wording.Verbatim(missing).Escaped()
		}
	}

	what, sent := deciding(calls)
	if len(sent) == 0 || slices.ContainsFunc(sent, CallCount.carriedOut) {
		return nil
	}
	if answered := slices.DeleteFunc(slices.Clone(sent), CallCount.unanswered); len(answered) > 0 {
		sent = answered // cluster faults do not explain why the canisters do nothing
	}
	most := slices.MaxFunc(sent, func(a, b CallCount) int { return cmp.Compare(a.Calls, b.Calls) })
	text := wording.Format("no %s succeeded, most often %s ended %s", what, wording.Method(most.Method).Escaped(),
		most.Ended)
	if reason := most.ShortReason(); reason != "" {
		text = wording.Format("%s: %s", text, wording.Outcome(most.Ended, strings.TrimSuffix(reason, ".")))
	}
	return text
}

// NoneReplied returns a warning to append to a verdict's sentence, with a leading space, if some updates returned
// without replying and none replied. Otherwise it returns "". Such a run can still be Agreed, since its state changes
// are compared, but it has not tested replies.
func NoneReplied(calls []CallCount) string {
	var silent uint64
	for _, c := range calls {
		switch {
		case c.Query || isLifecycle(c.Method):
		case c.Ended == "replied":
			return ""
		case c.Ended == "no-reply":
			silent += c.Calls
		}
	}
	if silent == 0 {
		return ""
	}
	return fmt.Sprintf(" NO UPDATE REPLIED: %s returned without calling msg_reply, so only the state was compared.",
		plural.Of(silent, "update"))
}
