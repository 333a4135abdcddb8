package raftdrill

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// timedReply is a reply that differs between replays only in its times and durations.
type timedReply struct {
	cause  cause
	detail string
}

// compareReplies reports the first reply with another outcome. One with other times is kept for reportTimedReply.
func (d *drill) compareReplies(r route, c cause, base, other []reply) {
	// A clock that is not controlled shows in the plain repetition, and then in every variation.
	hasOtherClock := r.inApply.Source == 0 || r.inApply.Source == protocol.Clock ||
		d.timedReply != nil && d.timedReply.cause.check == accept.Repetition

	for i, answer := range base {
		if answer == other[i] {
			continue
		}
		detail := fmt.Sprintf("replays of %s first differ at entry %d", r, answer.index)
		if !hasOtherClock || answer.outcome != other[i].outcome {
			d.reportNondeterminism(repliesField, c, detail, policy.Facts{})
			return
		}
		d.timedReply = cmp.Or(d.timedReply, &timedReply{cause: c, detail: detail})
	}
}

// reportTimedReply must follow the findings about states.
func (d *drill) reportTimedReply() {
	if d.timedReply == nil {
		return
	}
	isOfState := func(f *Finding) bool { return f.Problem == Divergence || f.Problem == Nondeterminism }
	d.reportNondeterminism(repliesField, d.timedReply.cause, d.timedReply.detail+", in a time or a duration",
		policy.Facts{policy.OnlyTimes: true, policy.StatesAgree: !slices.ContainsFunc(d.Violations, isOfState)})
}

var anyTime = image.NewLeaf(image.Leaf, "a time", false)

// outcomeOf returns a hash of a reply without its times and durations.
func outcomeOf(reply *image.Image) uint64 {
	return image.Rewrite(reply, func(field string, value *image.Image) *image.Image {
		switch {
		case value.Form == image.Table:
			return withTimedKeys(value)
		case !isTime(field, value):
			return cmp.Or(image.OfJSON(value.Text), value)
		case field != "": // the image of JSON lacks a member that is zero
			return nil
		}
		return anyTime
	}).Sum
}

// withTimedKeys returns a copy of a map in which each time has the form of a duration. Rewrite does not pass on keys.
func withTimedKeys(table *image.Image) *image.Image {
	out := *table
	out.Parts = slices.Clone(table.Parts)
	for i, p := range out.Parts {
		if isTime("."+strings.Trim(p.Name, `["]`), p.Image) {
			out.Parts[i].Image = image.NewLeaf(image.Leaf, "0s", false)
		}
	}
	return &out
}

const timeWords = `Time|Timestamp|Now|At|Unix|Elapsed|Duration|Took|Latency|Seconds|Millis?|Micros?|Nanos?|` +
	`Secs?|Expires|Expiry|Expiration|Deadline|(TTL|RTT|ETA|CPU|DB)[MUN]s`

// timeField matches a field whose last word names a time or its unit.
var timeField = regexp.MustCompile(`([._](?i:` + timeWords + `|[munt]s)|` + timeWords + `|[a-z0-9][MUNT][sS])$`)

// isTime reports whether a value may be a time or a duration. A time that is not set is an outcome.
func isTime(field string, value *image.Image) bool {
	if number, err := strconv.ParseFloat(value.Text, 64); err == nil {
		// A replay measures 0, or some ticks. In a finer unit than seconds, that is a multiple of a tick too.
		isMeasured := math.Mod(math.Round(number*1e9), float64(protocol.ClockTick)) == 0
		isUnixNano := field == "" && 1e18 <= number && number < 4e18 // from 2001 to 2096
		return value.Form == image.Leaf && (isMeasured || isUnixNano || timeField.MatchString(field))
	}

	text := value.Text
	if value.Form == image.Leaf {
		text, _, _ = strings.Cut(text, " ") // the name of a zone may follow
	}
	at, errTime := time.Parse(time.RFC3339, text)
	_, errDuration := time.ParseDuration(text)
	return errDuration == nil || errTime == nil && !at.IsZero()
}
