package playback

import (
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

const (
	// maxRetries is how often a call that succeeded alone is varied after it has failed.
	maxRetries = 2
	// maxReplied bounds the replacements that are kept for one scalar.
	maxReplied = 4
)

// A track is one play of a sequence. Its maps have the scalars of the rehearsal as keys.
type track struct {
	// steps are those that are left. retries counts the failures of the first one.
	steps   Sequence
	retries int
	// renewed is the scalar that gets a new value in the call in flight, or zero.
	renewed scalar
	// busy is set while a client has the first step.
	busy bool
	// charge is that of the call in flight.
	charge charge
	// lead is by how much the cluster's clock was ahead of the rehearsal's at the previous step.
	lead time.Duration
	// yields is the number of other calls after which the wait before the first step ends.
	yields int
	// isLong is set for the one play of a long test whose waits are reserved (waits.go).
	isLong bool

	// replied holds what the cluster replied in place of a scalar, the newest last.
	replied map[scalar][]scalar
	// issued has the IDs in those replies.
	issued map[typedID]bool
	// used holds the scalars of successful calls, with the names, numbers and times that were sent for them. sent has
	// the same for the call in flight.
	used, sent map[scalar]scalar
}

func newTrack(steps Sequence, now time.Time) *track {
	return &track{steps: steps, lead: now.Sub(steps[0].At), replied: map[scalar][]scalar{}, used: map[scalar]scalar{},
		issued: map[typedID]bool{}}
}

// wait returns the time that must still pass before the first step. Other tracks' waits count towards it.
func (t *track) wait(now time.Time) time.Duration { return t.steps[0].At.Add(t.lead).Sub(now) }

// argument returns the argument of the first step, adapted to the cluster.
func (t *track) argument(now time.Time, random *rand.Rand) []byte {
	step := &t.steps[0]
	t.lead = now.Sub(step.At)
	t.sent = map[scalar]scalar{}

	// The call may have failed because another sequence has taken its name.
	if novel := t.novel(); t.retries > 0 && len(novel) > 0 {
		isNumber := func(s scalar) bool { return s.class == value.Integer }
		if texts := slices.DeleteFunc(slices.Clone(novel), isNumber); t.retries == 1 && len(texts) > 0 {
			novel = texts // a number is more often an amount
		}
		t.renewed = novel[random.IntN(len(novel))]
	}
	if t.renewed != (scalar{}) {
		t.sent[t.renewed] = fresh(t.renewed, random)
	}

	return rewrite(step.Arg, func(_ string, s scalar) scalar {
		if sent, chosen := t.sent[s]; chosen {
			return sent
		}
		if replied, ok := t.fromReply(s, random); ok {
			return replied
		}
		t.sent[s] = t.adapted(s, now, random)
		return t.sent[s]
	})
}

// novel returns the scalars that the first step brings into the sequence, other than times.
func (t *track) novel() (list []scalar) {
	for _, p := range scalarsOf(t.steps[0].Arg) {
		_, used := t.used[p.scalar]
		if !used && t.replied[p.scalar] == nil && p.class != value.Time && p.class != value.Principal {
			list = append(list, p.scalar)
		}
	}
	return list
}

// fromReply returns what the cluster has replied in place of s. Small numbers are often equal by accident, so it
// sometimes takes an older reply or none, and in a retry any.
func (t *track) fromReply(s scalar, random *rand.Rand) (_ scalar, ok bool) {
	replied := t.replied[s]
	if len(replied) == 0 {
		return s, false
	}
	i := len(replied) - 1
	if t.retries > 0 || s.class == value.Integer && random.IntN(5) == 0 {
		i = random.IntN(len(replied)+1) - 1
	}
	return replied[max(i, 0)], i >= 0
}

// adapted returns the replacement of a scalar that comes from no reply.
func (t *track) adapted(s scalar, now time.Time, random *rand.Rand) scalar {
	used, wasUsed := t.used[s]
	rehearsed := t.steps[0].At
	at, encode := timeOf(s, rehearsed)
	switch {
	case encode == nil && wasUsed:
		return used
	case encode == nil:
		return s
	}

	// A time that occurs twice may be a key. It stays the same, unless other sequences' waits have made it past.
	offset := at.Sub(rehearsed)
	if before, ok := timeOf(used, now); wasUsed && ok != nil && before.After(now) == (offset > 0) {
		return used
	}
	// A near deadline would pass while the call is under way.
	if offset > 0 && offset < time.Second && (t.retries > 0 || random.IntN(2) == 0) {
		offset += time.Second
	}
	return encode(now.Add(offset))
}

// Only times this close to the present move with it. Others, such as the zero time, are constants. A number has the
// narrower range, since it may be no time at all.
const (
	timeRange   = 25 * 365 * value.Day
	numberRange = 2 * 365 * value.Day
)

// timeOf returns the time that s stands for, and a function that encodes another one in the same way. That is nil
// unless s is a time near now, or a number that counts up to one from 1970.
func timeOf(s scalar, now time.Time) (_ time.Time, encode func(time.Time) scalar) {
	if s.class == value.Time {
		if at, err := time.Parse(time.RFC3339Nano, s.text); err == nil && at.Sub(now).Abs() <= timeRange {
			return at, timeScalar
		}
	}

	n, err := strconv.ParseInt(s.text, 10, 64)
	if s.class != value.Integer || err != nil || n < 0 {
		return time.Time{}, nil
	}
	for _, unit := range []int64{1e9, 1e6, 1e3, 1} {
		if distance := n - now.UnixNano()/unit; max(distance, -distance) <= int64(numberRange)/unit {
			return time.Unix(0, n*unit), func(at time.Time) scalar {
				return scalar{value.Integer, strconv.FormatInt(at.UnixNano()/unit, 10)}
			}
		}
	}
	return time.Time{}, nil
}

// fresh returns a number, text or blob like s that is probably not in use.
func fresh(s scalar, random *rand.Rand) scalar {
	switch s.class {
	case value.Integer:
		n, _ := new(big.Int).SetString(s.text, 10)
		s.text = n.Add(n, big.NewInt(1+random.Int64N(10<<random.IntN(12)))).String()
	case value.Text:
		s.text += strconv.Itoa(random.IntN(100_000))
	default: // it may be an array, so the length stays
		b := []byte(s.text)
		for i := max(0, len(b)-3); i < len(b); i++ {
			b[i] = byte(random.Uint32())
		}
		s.text = string(b)
	}
	return s
}

// learn notes the reply to a successful call of the first step.
func (t *track) learn(reply []byte) {
	maps.Copy(t.used, t.sent)
	if len(reply) > MaxReplyBytes || t.steps[0].Reply == nil {
		return
	}

	for _, id := range t.steps[0].idsIn(reply, t.steps[0].signature.Results) {
		t.issued[id] = true
	}

	got := map[string]scalar{}
	for _, p := range scalarsOf(reply) {
		got[p.place] = p.scalar
	}
	for _, p := range scalarsOf(t.steps[0].Reply) {
		// A name that the sequence has chosen stays its own, although a list now has another one in its place.
		_, chosen := t.used[p.scalar]
		if now := got[p.place]; now.class == p.class && (!chosen || p.class == value.Integer) {
			list := append(t.replied[p.scalar], now)
			t.replied[p.scalar] = list[max(0, len(list)-maxReplied):]
		}
	}
}

// mayRetry reports whether the first step, which has failed, may succeed with another argument.
func (t *track) mayRetry() bool {
	step := &t.steps[0]
	if !step.Succeeded || step.Query || t.retries == maxRetries {
		return false
	}
	varies := func(p placed) bool { return p.class == value.Time || t.replied[p.scalar] != nil }
	return len(t.novel()) > 0 || slices.ContainsFunc(scalarsOf(step.Arg), varies)
}
