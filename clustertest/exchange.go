package clustertest

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/trace"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// slowCall is the time from which a call's line says when it was sent.
const slowCall = 200 * time.Millisecond

// exchange is a request, or all attempts of an update in a session.
type exchange struct {
	who      string
	target   target
	body     []byte
	attempts int
	// sent is the start of the first attempt. arrived is when the last reached its server, and ended when it ended.
	// Those two are zero until then.
	sent, arrived, ended time.Time
	got                  response
	// ran is the update in the log, or nil. overtaker is a later one of its session, after which it cannot run.
	ran, overtaker *entry
}

// line describes the exchange as of now, at the time at which its caller had the outcome.
func (x *exchange) line(now time.Time) trace.Line {
	t, got, at := &x.target, x.got, x.ended
	if at.IsZero() || at.After(now) {
		got, at = response{}, now
	}
	l := trace.Line{At: at.Sub(bubbleStart), Who: x.who, Call: x.call(), IsMinor: t.isRead || t.opensSession}

	var remarks []string
	isSlow := at.Sub(x.sent) >= slowCall && !(t.isPoll && got.result != nil) // a poll is meant to wait
	if isSlow || x.attempts > 1 {
		remarks = append(remarks, "sent at "+seconds(x.sent))
	}
	if x.attempts > 1 {
		remarks = append(remarks, plural.Of(x.attempts, "attempt"))
	}

	switch {
	case got.result != nil:
		l.Result = t.method.showResult(got.result)
	case got.text != "" && t.session == 0:
		l.Result = got.text
	default:
		l.Result = x.withoutAnswer(got, now)
		if why := got.text + got.failure; why != "" && t.session != 0 {
			remarks = append(remarks, why)
		}
	}

	// A result that came late is out of date, so its line must not be folded with prompt ones.
	isOld := got.result != nil && isSlow && x.hasRun(now)
	if isOld {
		remarks = append(remarks, "ran at "+seconds(x.ran.seen))
	}
	if len(remarks) > 0 {
		l.Remark = " (" + strings.Join(remarks, ", ") + ")"
	}
	if isOld {
		l.Result += l.Remark
		l.Remark = ""
	}

	l.IsKey = !l.IsMinor && (isOld || !got.succeeded)
	return l
}

// call returns the request for a reader. The chunks of a streamed body have lines of their own.
func (x *exchange) call() string {
	switch t := &x.target; {
	case t.method == nil:
		return strings.TrimSpace(t.line + " " + shorten(string(x.body)))
	case x.body == nil && t.hasBody:
		return t.call + "(…)"
	case t.isPoll:
		return "watches " + t.method.show(x.body)
	default:
		return t.method.show(x.body)
	}
}

func (x *exchange) hasRun(now time.Time) bool { return x.ran != nil && !x.ran.seen.After(now) }

// withoutAnswer says what has become of a request for which the caller has no result.
func (x *exchange) withoutAnswer(got response, now time.Time) string {
	t := &x.target
	text := "no answer"
	switch {
	case got == response{}:
		text += " yet"
	case t.session == 0:
		text += " (" + got.failure + ")"
	}

	switch {
	case t.isRead || t.opensSession:
		return text
	case x.hasRun(now):
		return fmt.Sprintf("%s; it ran at %s → %s", text, seconds(x.ran.seen), t.method.showResult(&x.ran.result))
	case x.overtaker != nil && !x.overtaker.seen.After(now):
		return text + "; it never ran, since a later update of its session came first"
	case t.session != 0:
		return text + "; it has not run"
	case !x.arrived.IsZero() && !x.arrived.After(now):
		return text + "; it arrived at " + seconds(x.arrived)
	}
	return text + "; it has not arrived"
}

func seconds(t time.Time) string { return fmt.Sprintf("%.3fs", t.Sub(bubbleStart).Seconds()) }
