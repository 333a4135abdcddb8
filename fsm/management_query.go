package fsm

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

const (
	statusMethod  = "canister_status"
	metricsMethod = "canister_metrics"
	logsMethod    = "fetch_canister_logs"
)

// queryManagement answers a query to the management canister from a published state. asker is the calling canister in
// a composite query, or 0 for a client.
func (m *Machine) queryManagement(s *State, q Query, asker CanisterID) Result {
	isMetrics := q.Method == metricsMethod && s.Rules >= metricsQueryRules
	if q.Method != statusMethod && q.Method != logsMethod && !isMetrics {
		return notAQuery(q.Method, max(s.Rules, Rules2))
	}
	r := request{method: q.Method, rules: s.Rules}
	err := r.decode(q.Arg)
	var principal []byte
	if err == nil {
		principal, err = principalField(r.arg, "canister_id")
	}
	switch {
	case err != nil && q.Method == logsMethod:
		return r.refuse(err)
	case err != nil:
		return r.bad(err)
	}
	id, _ := canister.CanisterOf(principal)
	c, caller := s.canister(CanisterID(id)), callerOf(q.Caller)
	switch {
	case c == nil:
		return rejected(codeDestination, "there is no canister %s", canister.PrincipalText(principal))
	case q.Method == logsMethod && c.shows(&c.settings().Logs, caller):
		return r.replyLogs(m.logs.of(c.ID))
	case q.Method == logsMethod:
		return rejected(codeReject, "Caller %s is not allowed to access canister logs", canister.PrincipalText(caller))
	case q.Method == metricsMethod && c.controlledBy(caller):
		return r.reply(noCosts)
	case q.Method == statusMethod && (asker == c.ID || c.shows(&c.settings().Status, caller)):
		return r.reply(s.status(c, c.State))
	}
	return r.forbidden(c)
}

// notAQuery returns the reject for a query of a management method that is an update or does not exist.
func notAQuery(method string, rules Rules) Result {
	const intro = ManagementCanister + " is the management canister, which manages the others: "
	if managementMethod(method, rules) == nil && method != "raw_rand" {
		return rejected(codeReject, intro+"it has no method %q: %s", method, whyAbsent(method, rules))
	}
	queries := statusMethod
	if rules >= metricsQueryRules {
		queries += " and " + metricsMethod
	}
	return rejected(codeReject, intro+"it takes %s as an update, and only %s as a query too", method, queries)
}

// replyLogs returns the reply of fetch_canister_logs: the records that pass the argument's filter.
func (q *request) replyLogs(records []LogRecord) Result {
	keep, err := logFilter(q.arg)
	if err != nil {
		return q.refuse(fmt.Errorf("filter: %w", err))
	}
	var text strings.Builder
	for _, r := range records {
		if keep(r) {
			fmt.Fprintf(&text, "record { idx = %d; timestamp_nanos = %d; content = %s };",
				r.Index, max(r.Time, 0), blobText([]byte(r.Text)))
		}
	}
	return q.reply("(record { canister_log_records = vec { " + text.String() + " } })")
}

// logFilter reads the optional filter of fetch_canister_logs: a half-open range of indexes or of times.
func logFilter(arg candid.Raw) (keep func(LogRecord) bool, err error) {
	filter, given, err := optField(arg, "filter")
	if err != nil || !given {
		return func(LogRecord) bool { return true }, err
	}
	by, bounds, err := filter.Case()
	if err != nil {
		return nil, err
	}
	r := newFieldReader(bounds)
	start, end := readField(r, "start", clampedNat), readField(r, "end", clampedNat)
	switch by {
	case candid.Hash("by_idx"):
		return func(r LogRecord) bool { return start <= r.Index && r.Index < end }, *r.err
	case candid.Hash("by_timestamp_nanos"):
		return func(r LogRecord) bool { return start <= uint64(r.Time) && uint64(r.Time) < end }, *r.err
	}
	return nil, errors.New("want by_idx or by_timestamp_nanos")
}

// clampedNat decodes a natural number. One that is too large for uint64 is clamped.
func clampedNat(value candid.Raw) (uint64, error) {
	n, err := value.Nat()
	if err != nil || !n.IsUint64() {
		return math.MaxUint64, err
	}
	return n.Uint64(), nil
}
