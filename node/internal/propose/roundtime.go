package propose

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// clockBound is how far the leader's clock may differ from the majority's. Beyond that, rounds get the majority's time
// instead.
const clockBound = 5 * time.Second

// Clocks chooses the time of rounds from the local wall clock and those of the peers.
//
// Replicas include their clock in responses to heartbeats and vote requests, so an elected leader knows the clocks of
// a majority. Readings advance with the monotonic clock, so setting the local wall clock does not affect them.
type Clocks struct {
	now    func() time.Time // the wall clock
	logger *slog.Logger

	// mu guards the fields below.
	mu       sync.Mutex
	members  int
	readings map[raft.ServerID]reading
	off      time.Duration // offset of the local clock from the majority's while rounds get the majority's time, else 0

	// ahead is by how many nanoseconds the newest round's time is ahead of the local clock, if that exceeds clockBound,
	// and otherwise 0.
	ahead atomic.Int64
}

// reading is a peer's wall clock, with the local time at which it was received.
type reading struct {
	wall int64
	at   time.Time
}

// NewClocks returns the Clocks for a cluster with the given number of voters.
func NewClocks(now func() time.Time, members int, logger *slog.Logger) *Clocks {
	return &Clocks{now: now, members: members, logger: logger, readings: map[raft.ServerID]reading{}}
}

// SetVoters records how many voters there are, and drops the clock readings of replicas that are not among them.
func (c *Clocks) SetVoters(voters []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members = len(voters)
	maps.DeleteFunc(c.readings, func(id raft.ServerID, _ reading) bool { return !slices.Contains(voters, string(id)) })
}

// RoundTime returns the time for a new round, normally the local clock. If the clocks of a majority are known, and
// their median differs from the local clock by more than clockBound, it returns the median instead. With an even number
// of clocks it uses the lower median, since round time can never go back.
func (c *Clocks) RoundTime() time.Time {
	own := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	all := []int64{own.UnixNano()}
	for _, r := range c.readings {
		all = append(all, r.wall+int64(time.Since(r.at)))
	}
	slices.Sort(all)
	median := all[(len(all)-1)/2]
	off := time.Duration(own.UnixNano() - median)
	if len(all) <= c.members/2 || off.Abs() <= clockBound {
		c.overruleLocked(0)
		return own
	}
	c.overruleLocked(off)
	return time.Unix(0, median)
}

// overruleLocked records the local clock's offset from the majority's. The caller passes 0 while rounds get the local
// time. It logs when rounds start or stop getting the majority's time.
func (c *Clocks) overruleLocked(off time.Duration) {
	switch {
	case off != 0 && c.off == 0:
		c.logger.Warn("this leader's clock is far from the majority's, whose time its rounds get: set the clock right",
			"off", roughly(off))
	case off == 0 && c.off != 0:
		c.logger.Info("this leader's clock agrees with the majority's again")
	}
	c.off = off
}

// Applied is called with the time of each applied round, in nanoseconds since 1970. It logs a warning when that time
// gets more than clockBound ahead of the local clock, and a notice when the clock has caught up.
func (c *Clocks) Applied(round int64) {
	ahead := time.Duration(round - c.now().UnixNano())
	if ahead <= clockBound {
		ahead = 0
	}
	if before := c.ahead.Swap(int64(ahead)); (before == 0) == (ahead == 0) {
		return
	}
	if ahead == 0 {
		c.logger.Info("the clock has caught up with the time of rounds: timers are on time again")
		return
	}
	c.logger.Warn("the time of rounds is ahead of the clock and stands still until the clock has caught up: "+
		"no timer set from now on fires before; cluster status says whether agents' calls are refused",
		"ahead", roughly(ahead))
}

// Warning describes any clock problem for the status report; text is "" if there is none. round is the newest round's
// time in nanoseconds since 1970. ahead is how far that is ahead of the local clock, or 0 unless it is more than
// clockBound ahead.
func (c *Clocks) Warning(round int64) (ahead time.Duration, text string) {
	c.mu.Lock()
	off := c.off
	c.mu.Unlock()
	if off != 0 {
		text = fmt.Sprintf("the clock is %s off the majority's, which sets the time of rounds: set the clock right",
			roughly(off))
	}
	if ahead = time.Duration(round - c.now().UnixNano()); ahead > clockBound {
		return ahead, fmt.Sprintf("the time of rounds is %s ahead of the clock and stands still until the clock "+
			"has caught up: timers wait", roughly(ahead))
	}
	return 0, text
}

// roughly rounds d to seconds.
func roughly(d time.Duration) time.Duration { return d.Round(time.Second) }

// clockMark prefixes the clock reading that a replica puts into the Addr field of a response header. That field is
// free, since Raft reads it only in requests.
const clockMark = "clock\x00"

// Stamp writes the local clock into a response header.
func (c *Clocks) Stamp(h *raft.RPCHeader) {
	h.Addr = binary.LittleEndian.AppendUint64([]byte(clockMark), uint64(c.now().UnixNano()))
}

// Observe records the clock in a peer's response header. asked is when the request was sent; a response that took over
// a second is ignored as too imprecise.
func (c *Clocks) Observe(id raft.ServerID, h raft.RPCHeader, asked time.Time) {
	if len(h.Addr) != len(clockMark)+8 || string(h.Addr[:len(clockMark)]) != clockMark ||
		time.Since(asked) > clockBound/5 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readings[id] = reading{int64(binary.LittleEndian.Uint64(h.Addr[len(clockMark):])), time.Now()}
}
