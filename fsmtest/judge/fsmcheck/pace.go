package fsmcheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// A slow search judges little, and the cause is often one call that the user can make cheaper in lockstepFSM. This file
// measures the machine's calls, and names that call in a note of the result.

const (
	// slowAfter is the time that a search must have lasted to count as slow.
	slowAfter = 5 * time.Second
	// slowRate is the rate below which a search is slow, in judged entries per second and worker.
	slowRate = 20
	// slowCall is the least mean time of a call that is named.
	slowCall = 10 * time.Millisecond
	// slowPercent is the least share of the search's time that such a call has taken in all.
	slowPercent = 10
	// slowStart replaces slowCall for the start of a process, since the user cannot shorten an ordinary start.
	slowStart = 250 * time.Millisecond
	// longestSeries is twice the time after which the test binary stops applying the entries of one request. So a
	// request that takes longer is due to its last entry, and counts as one call.
	longestSeries = 100 * time.Millisecond
)

// binaryStart names the wait for package initialization and TestMain.
const binaryStart = "the start of the test binary"

// pace sums up the times of a machine's calls. It is safe for concurrent use.
type pace struct {
	mu sync.Mutex
	// calls is keyed by a description of the call, such as "Restore" or "Apply of set".
	calls map[string]callTime
}

type callTime struct {
	count int
	sum   time.Duration
}

func (t callTime) mean() time.Duration { return t.sum / time.Duration(t.count) }

// add records the time of a request that the test binary has answered.
func (p *pace) add(program *fsmprogram.Program, c session.Timing) {
	name, count := c.Op.String(), c.Calls
	switch c.Op {
	case protocol.Ready:
		name = binaryStart
	case protocol.Apply:
		if kinds := program.KindsOf(c.LastEntry, c.Kinds); len(kinds) > 0 {
			name += " of " + program.Kinds[kinds[0]]
		}
	}
	if c.Took > longestSeries && count > 0 {
		count = 1
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.calls == nil {
		p.calls = map[string]callTime{}
	}
	p.calls[name] = callTime{count: p.calls[name].count + count, sum: p.calls[name].sum + c.Took}
}

// notes names the slow call that has taken the most time in all, if the search was slow. All workers have ended.
func (p *pace) notes(stats Stats, jobs int) []string {
	spent := stats.Elapsed * time.Duration(max(1, jobs))
	if stats.Elapsed < slowAfter || float64(stats.Entries) >= slowRate*spent.Seconds() {
		return nil
	}

	isQuick := func(name string) bool {
		t, least := p.calls[name], slowCall
		if name == binaryStart {
			least = slowStart
		}
		return t.count == 0 || t.mean() < least || 100*t.sum < slowPercent*spent
	}
	slow := slices.DeleteFunc(slices.Sorted(maps.Keys(p.calls)), isQuick)
	if len(slow) == 0 {
		return nil
	}

	name := slices.MaxFunc(slow, func(a, b string) int { return cmp.Compare(p.calls[a].sum, p.calls[b].sum) })
	t := p.calls[name]
	return []string{fmt.Sprintf("the search was slow, and its slowest call was %s: %v on average, %d%% of the time",
		name, t.mean().Round(time.Millisecond), min(100, int(100*t.sum/spent)))}
}
