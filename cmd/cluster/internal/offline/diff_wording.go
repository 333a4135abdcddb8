package offline

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// convertTerms rewrites the cluster's fields in d for a terminal, which says "program" for a canister.
func convertTerms(d *replay.StateDifference) {
	for i := range d.Fields {
		f := &d.Fields[i]
		f.Name = inGoTerms(f.Name)
		switch {
		case strings.HasPrefix(f.Name, "session "):
			f.A, f.B = sessionInGoTerms(f.A), sessionInGoTerms(f.B)
		case f.Name == "memory settings": // it counts canisters
			f.A, f.B = inGoTerms(f.A), inGoTerms(f.B)
		}
	}
}

func inGoTerms(words string) string { return goterms.InGo(wording.Words(words)) }

// failedSession matches a session whose result has no reply. It captures the status and the quoted text.
var failedSession = regexp.MustCompile(`^sequence \d+, used at \d+, ([a-z-]+) in round \d+: "" (".*")$`)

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
