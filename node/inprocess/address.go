package inprocess

import (
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/callline"
)

// domain is reserved, so a request that misses the simulated network reaches no real host.
const domain = ".invalid"

// Host returns the host name of a process, or of the node with an ID such as n1.
func Host(name string) string { return name + domain }

// NameOf is the inverse of Host.
func NameOf(host string) (name string, ok bool) { return strings.CutSuffix(host, domain) }

// ProbePath is the path at which clients ask a replica for a sign of life.
const ProbePath = "/v1/roots"

// Call is what the path of a call says. Kind is "update", "query" or "watch".
type Call struct{ Program, Kind, Method string }

// ParseCall reads the path of a call. It reports false for any other path.
func ParseCall(path string) (c Call, ok bool) {
	rest, ok := strings.CutPrefix(path, "/v2/json/")
	if !ok {
		rest, ok = strings.CutPrefix(path, "/v1/canisters/")
	}
	c.Program, rest, _ = strings.Cut(rest, "/")
	c.Kind, c.Method, _ = strings.Cut(rest, "/")

	hasKind := c.Kind == "update" || c.Kind == "query" || c.Kind == "watch"
	return c, ok && hasKind && c.Program != "" && c.Method != "" && !strings.Contains(c.Method, "/")
}

// IsCall reports whether ParseCall accepts a path.
func IsCall(path string) bool {
	_, ok := ParseCall(path)
	return ok
}

// OpensSession reports whether a path is one that opens a session.
func OpensSession(path string) bool { return path == "/v2/json/sessions" || path == "/v1/sessions" }

// NeedsReplicas reports whether a path is beyond node.MachineHandler, which serves calls, sessions and probes.
func NeedsReplicas(path string) bool {
	if c, ok := ParseCall(path); ok {
		return c.Program == fsm.ManagementCanister // its calls may carry modules
	}
	isStream := path == "/v1/messages" || path == callline.Path
	return !OpensSession(path) && !isStream && path != ProbePath
}
