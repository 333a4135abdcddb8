package watch

import "time"

const (
	// answerGap is the time between two answers to hasty polls, and firstAnswerGap that for the first polls of watches.
	// A client that follows a cursor begins a new watch for each answer. answerBurst is the time that each can save up.
	answerGap      = 2 * time.Millisecond
	firstAnswerGap = time.Millisecond
	answerBurst    = 200 * time.Millisecond
	// A poll is hasty during its first hastyTime. If its answer keeps changing, it is so during hastyTimePerPoll for
	// each of the hub's polls, if that is longer.
	hastyTime        = time.Second
	hastyTimePerPoll = time.Millisecond
	// firstHastyTime bounds the pacing of a first poll. A client expects a quick answer, and probes after 500 ms.
	firstHastyTime = 400 * time.Millisecond
)

// answerPacer bounds the rate of answers. A client whose answer changes all the time would otherwise poll without a
// pause, and take as much of the replica as a client of queries.
type answerPacer struct {
	gap time.Duration
	// next is the first turn that is free.
	next time.Time
	// All polls that ask at askedAt share turn. In a simulation, their order is random.
	askedAt, turn time.Time
}

// take returns the time until which the answer to a poll must be held. That is latest at most.
func (p *answerPacer) take(latest time.Time) time.Time {
	now := time.Now()
	if earliest := now.Add(-answerBurst); p.next.Before(earliest) {
		p.next = earliest
	}
	if !now.Equal(p.askedAt) {
		p.askedAt, p.turn = now, p.next
	}

	if now.After(latest) || p.turn.After(latest) {
		return latest
	}
	p.next = p.next.Add(p.gap)
	return p.turn
}

const (
	// Polls that wait for longWait or more end at a multiple of endStep. About endsPerStep of them end together.
	longWait    = 2 * time.Second
	endStep     = 500 * time.Millisecond
	endsPerStep = 100
)

// endSchedule counts the polls by the time at which their wait ends, in nanoseconds since 1970.
//
// Clients renew their polls at once. If they do so in batches, they share a read index, and the replica's threads wake
// up less often. That is most of the cost of an idle watch. But a batch of thousands would hold up calls.
type endSchedule map[int64]int

// add returns the end of a poll's wait. It is at most half of the wait early.
func (s endSchedule) add(began time.Time, wait time.Duration) time.Time {
	end := began.Add(wait)
	if wait >= longWait {
		end = end.Add(-end.Sub(end.Truncate(endStep))) // Truncate alone would drop the monotonic clock
		earliest := began.Add(wait / 2)
		for at := end; s[end.UnixNano()] >= endsPerStep && at.After(earliest); at = at.Add(-endStep) {
			if s[at.UnixNano()] < s[end.UnixNano()] {
				end = at
			}
		}
	}
	s[end.UnixNano()]++
	return end
}

func (s endSchedule) remove(end time.Time) {
	s[end.UnixNano()]--
	if s[end.UnixNano()] == 0 {
		delete(s, end.UnixNano())
	}
}
