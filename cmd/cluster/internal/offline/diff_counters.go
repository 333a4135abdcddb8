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
func printClusterFields(w io.Writer, r *diffResult, omitsCounters bool) {
	countOnly := r.showsCalls()

	sessions := 0
	for _, f := range r.Difference.Fields {
		if n := sessionCount(f); countOnly && n > 0 {
			sessions += n
			continue
		}
		if !omitsCounters || !r.isCounter(f) {
			fmt.Fprintln(w, fieldLine(f))
		}
	}
	if sessions > 0 && !omitsCounters {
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

// showsCalls reports whether r has the changes of Go fields between two rounds.
func (r *diffResult) showsCalls() bool {
	hasChanges := func(p fieldDifference) bool { return len(p.List) > 0 }
	return r.A.Round != r.B.Round && slices.ContainsFunc(r.Programs, hasChanges)
}

// isCounter reports whether f is a number that calls have advanced between the two rounds, which the lines above the
// differences name. Within one round, it shows a divergence.
func (r *diffResult) isCounter(f replay.FieldDifference) bool {
	counters := []string{"round", "next session", "version", "next call context"}
	return r.A.Round != r.B.Round && slices.Contains(counters, f.Name)
}

// fieldLine returns the line of a field outside a program's memory.
func fieldLine(f replay.FieldDifference) string {
	return fmt.Sprintf("%s: %s | %s", f.Name, orNone(f.A), orNone(f.B))
}
