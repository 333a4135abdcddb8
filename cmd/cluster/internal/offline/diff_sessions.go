package offline

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/replay"
)

// printClusterFields prints the differences outside the canisters. Every call changes a session, so sessions are only
// counted if Go fields of different rounds follow. Otherwise they may be the only evidence of a divergence.
func printClusterFields(w io.Writer, r *diffResult) {
	hasChanges := func(p fieldDifference) bool { return len(p.List) > 0 }
	countOnly := r.A.Round != r.B.Round && slices.ContainsFunc(r.Programs, hasChanges)

	sessions := 0
	for _, f := range r.Difference.Fields {
		if n := sessionCount(f); countOnly && n > 0 {
			sessions += n
			continue
		}
		fmt.Fprintf(w, "%s: %s | %s\n", f.Name, orNone(f.A), orNone(f.B))
	}
	if sessions > 0 {
		fmt.Fprintf(w, "sessions that differ: %d (--bytes shows them)\n", sessions)
	}
}

// sessionCount returns the number of sessions that f stands for.
func sessionCount(f replay.FieldDifference) int {
	if f.Name == "other sessions that differ" {
		n, _ := strconv.Atoi(f.A) // after an error, the field is printed as it is
		return n
	}
	if strings.HasPrefix(f.Name, "session ") {
		return 1
	}
	return 0
}
