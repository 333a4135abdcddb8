package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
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
	// Reason is the most common reason given, or "".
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
	calls   uint64
	reasons map[string]uint64 // calls per reason; nil if no call had one
}

// Add counts one call described by c, ignoring c.Calls.
func (counts CallCounts) Add(c CallCount) {
	key := callEnd{c.Method, c.Query, c.Ended}
	n := counts[key]
	if n == nil {
		n = &callCount{}
		counts[key] = n
	}
	n.calls++
	if c.Reason == "" {
		return
	}
	if n.reasons == nil {
		n.reasons = make(map[string]uint64)
	}
	if len(n.reasons) < maxReasons || n.reasons[c.Reason] > 0 {
		n.reasons[c.Reason]++
	}
}

// List returns the counts sorted by method, then by descending frequency.
func (counts CallCounts) List() []CallCount {
	var out []CallCount
	for key, n := range counts {
		count := CallCount{Method: key.method, Query: key.query, Ended: key.ended, Calls: n.calls}
		for _, reason := range slices.Sorted(maps.Keys(n.reasons)) {
			if n.reasons[reason] > n.reasons[count.Reason] {
				count.Reason = reason
			}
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
	return c.Ended == "replied" || c.Ended == "no-reply" || c.Ended == "pending"
}

func (c CallCount) unanswered() bool {
	return c.Ended == notTaken || c.Ended == history.Unknown.String()
}

// NothingDone returns an explanation if updates were sent and none succeeded, and "" otherwise. The explanation names
// the most common outcome. In a run without updates, the same test is applied to the queries.
func NothingDone(calls []CallCount) string {
	methods := slices.DeleteFunc(slices.Clone(calls), func(c CallCount) bool { return isLifecycle(c.Method) })
	what, sent := "update", slices.DeleteFunc(slices.Clone(methods), func(c CallCount) bool { return c.Query })
	if len(sent) == 0 {
		what, sent = "query", methods
	}
	if len(sent) == 0 || slices.ContainsFunc(sent, CallCount.carriedOut) {
		return ""
	}
	if answered := slices.DeleteFunc(slices.Clone(sent), CallCount.unanswered); len(answered) > 0 {
		sent = answered // cluster faults do not explain why the canisters do nothing
	}
	most := slices.MaxFunc(sent, func(a, b CallCount) int { return cmp.Compare(a.Calls, b.Calls) })
	text := fmt.Sprintf("no %s succeeded, most often %s ended %s", what, textfile.Escape(most.Method, ""), most.Ended)
	if reason := most.ShortReason(); reason != "" {
		text += ": " + strings.TrimSuffix(reason, ".")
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
	return fmt.Sprintf(" NO UPDATE REPLIED: %s returned without calling msg_reply, so only the state was compared.", plural(silent, "update", "updates"))
}
