package campaign

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Reach says how far the calls of chaos runs got into the user's programs.
type Reach struct {
	// Updates has every update that the clients were to call, even if they never did.
	Updates check.Successes `json:"updates,omitempty"`
	Queries check.Successes `json:"queries,omitempty"`
}

// Plus returns the sum of both. It changes neither.
func (r Reach) Plus(other Reach) Reach {
	return Reach{Updates: r.Updates.Plus(other.Updates), Queries: r.Queries.Plus(other.Queries)}
}

// NeverSucceeded lists the updates without a successful call, or returns "".
func (r Reach) NeverSucceeded() string {
	var names []string
	for _, u := range r.Updates {
		if u.Succeeded == 0 {
			names = append(names, textfile.Escape(u.Name, ""))
		}
	}
	return list(names)
}

// Shortfall returns the reason why runs with this reach cannot pass --fail-on never-succeeded, or "".
func (r Reach) Shortfall() string {
	names := r.NeverSucceeded()
	switch {
	case len(r.Updates) == 0:
		return "--fail-on never-succeeded judged nothing, since the clients call no update"
	case names == "":
		return ""
	case strings.Contains(names, ", "):
		return fmt.Sprintf("the updates %s never succeeded", names)
	}
	return fmt.Sprintf("the update %s never succeeded", names)
}
