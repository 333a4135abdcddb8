package offline

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/harness/goterms"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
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

// convertTerms rewrites the cluster's fields in d for a terminal, which says "program" for a canister.
func convertTerms(d *replay.StateDifference) {
	for i := range d.Fields {
		f := &d.Fields[i]
		f.Name = goterms.InGo(wording.Words(f.Name))
		if strings.HasPrefix(f.Name, "session ") {
			f.A, f.B = sessionInGoTerms(f.A), sessionInGoTerms(f.B)
		}
	}
}

// failedSession matches a session whose result has no reply. It captures the status and the quoted text.
var failedSession = regexp.MustCompile(`^sequence \d+, used at \d+, ([a-z ]+) in round \d+: "" (".*")$`)

func sessionInGoTerms(session string) string {
	found := failedSession.FindStringSubmatch(session)
	if found == nil {
		return session
	}

	status, quoted := found[1], found[2]
	text, err := strconv.Unquote(quoted)
	if err != nil {
		return session
	}
	return strings.TrimSuffix(session, quoted) + strconv.Quote(goterms.InGo(wording.Outcome(status, text)))
}

// convertTimes rewrites the times in d for a reader.
func convertTimes(d *replay.StateDifference) {
	lists := [][]replay.FieldDifference{d.Fields}
	for _, c := range d.Canisters {
		lists = append(lists, c.Fields)
	}

	for _, fields := range lists {
		for i, f := range fields {
			if f.Name == "time" || f.Name == "global timer" {
				fields[i].A, fields[i].B = timeText(f.A), timeText(f.B)
			}
		}
	}
}

// timeText converts nanoseconds since 1970. It leaves 0, which stands for no time.
func timeText(number string) string {
	nanoseconds, err := strconv.ParseInt(number, 10, 64)
	if err != nil || nanoseconds == 0 {
		return number
	}
	return time.Unix(0, nanoseconds).UTC().Format(time.RFC3339Nano)
}
