package inprocess

import (
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/callline"
)

// domain is reserved, so a request that misses the simulated network reaches no real host.
const domain = ".invalid"

// Host returns the host name of a process, or of the node with an ID such as n1.
func Host(name string) string { return name + domain }

// NameOf is the inverse of Host.
func NameOf(host string) (name string, ok bool) { return strings.CutSuffix(host, domain) }

// ProbePath is the path at which clients ask a replica for a sign of life.
const ProbePath = "/v1/roots"

var (
	// CallPath matches the path of a call. Its groups are the program, "update", "query" or "watch", and the method.
	CallPath = regexp.MustCompile(`^/(?:v2/json|v1/canisters)/([^/]+)/(update|query|watch)/([^/]+)$`)
	// SessionPath matches the paths that open a session.
	SessionPath = regexp.MustCompile(`^/(v2/json|v1)/sessions$`)
)

// NeedsReplicas reports whether a path is beyond the handler of OfMachine, which serves calls, sessions and probes.
func NeedsReplicas(path string) bool {
	if parts := CallPath.FindStringSubmatch(path); parts != nil {
		return parts[1] == fsm.ManagementCanister // its calls may carry modules
	}
	isStream := path == "/v1/messages" || path == callline.Path
	return !SessionPath.MatchString(path) && !isStream && path != ProbePath
}
