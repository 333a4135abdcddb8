package leaderproxy

import (
	"net"
	"net/http"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/node/callline"
)

// Headers of the client protocol.
const (
	headerSession  = "Lockstep-Session"
	headerSequence = "Lockstep-Sequence"
	headerTimeout  = "Lockstep-Timeout"
	// headerCalled is how a replica reports that a request ran a canister's method.
	headerCalled = "Lockstep-Called"
	// headerQueryOnly asks a canister's web site not to run http_request_update. A response with it says that the
	// canister asked for that update.
	headerQueryOnly = "Lockstep-Query-Only"
	// headerWatchLimit marks the refusal of a poll beyond a replica's limit.
	headerWatchLimit = "Lockstep-Watch-Limit"
)

// class says how a request may be routed and repeated.
type class struct {
	// local is set if any replica can answer.
	local bool
	// readOnly is set if the request changes nothing. The field once is set if the cluster deduplicates the request.
	readOnly, once bool
	// stream is set for a full-duplex request, whose body is not buffered.
	stream bool
	// call is set if the request is meant for a canister's method, or prepares such requests, as an install does.
	call bool
	// update is set for a call of an update method through the HTTP API.
	update bool
	// probe is set for a request that a generated client makes besides its calls. Its failure is no call's outcome.
	probe bool
	// waits is set for a poll that a replica holds until the answer changes.
	waits bool
}

// repeatable reports whether the request may be sent again after an unknown outcome.
func (c class) repeatable() bool { return c.readOnly || c.once }

// icRoute matches the paths of the Internet Computer's HTTP interface. Canisters' web sites serve these paths too.
var icRoute = regexp.MustCompile(`^/api/v\d+/(status$|canister/|subnet/)`)

// programRoute matches the paths that name a canister.
var programRoute = regexp.MustCompile(`^/(v1/canisters|v2/json)/`)

func classify(r *http.Request) class {
	path, get := r.URL.Path, r.Method == http.MethodGet || r.Method == http.MethodHead
	inSession := strings.TrimLeft(r.Header.Get(headerSession), "0") != ""
	parts := strings.Split(strings.TrimPrefix(path, "/"), "/")
	switch {
	case icRoute.MatchString(path): // a request id runs once
		last := parts[len(parts)-1]
		return class{readOnly: get, once: true, call: last == "call" || last == "query"}
	case IsSite(r): // read-only as long as it carries headerQueryOnly
		return class{readOnly: true, call: true}
	case path == "/v1/messages":
		return class{stream: true}
	case path == callline.Path: // it is empty: its lines come as requests
		return class{readOnly: true, probe: true}
	case path == "/v1/sessions", path == "/v2/json/sessions":
		return class{readOnly: true, call: true} // a second session does no harm
	case programRoute.MatchString(path):
		if len(parts) > 4 && parts[3] == "watch" {
			return classifyPoll(r)
		}
		query := get || len(parts) > 3 && parts[3] == "query"
		stale := query && r.URL.Query().Get("consistency") == "stale"
		call := len(parts) > 4 && (parts[3] == "update" || parts[3] == "query") ||
			len(parts) == 4 && parts[3] == "interface" // cluster call reads it first, and gives up without it
		update := call && !get && parts[3] == "update"
		return class{local: stale, readOnly: query, once: inSession, call: call || !get, update: update}
	case path == "/v1/modules": // a second compilation does no harm
		return class{readOnly: true}
	case path == "/v1/limits":
		return class{readOnly: get, once: inSession}
	case path == "/v1/status", path == "/v1/cluster", path == "/v1/roots", path == "/metrics":
		return class{local: true, readOnly: get, probe: path == "/v1/roots"}
	}
	return class{readOnly: get}
}

// classifyPoll is classify for a poll of a watch. Only the first is a call. A later one is meant to wait: it must not
// count as a call in flight during every fault, nor as unanswered when its watch ends.
func classifyPoll(r *http.Request) class {
	isFirst := r.URL.Query().Get("seen") == ""
	return class{readOnly: true, call: isFirst, waits: !isFirst}
}

// IsSite reports whether a request names a canister's web site by its host or by the parameter canisterId.
//
// Only a replica knows whether a Referer makes a request one for a site. Such a request is classified by its method,
// and its update is not repeated either: every request carries headerQueryOnly at first.
func IsSite(r *http.Request) bool {
	isAPI := strings.HasPrefix(r.URL.Path, "/v1/") || strings.HasPrefix(r.URL.Path+"/", "/v2/json/")
	if r.URL.Query().Has("canisterId") && !isAPI {
		return true
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.HasSuffix(strings.TrimSuffix(strings.ToLower(host), "."), ".localhost")
}
