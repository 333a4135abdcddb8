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

// clockBound is how far a leader's clock may be from the majority's before its rounds get the majority's time.
const clockBound = 5 * time.Second

// Clocks are this replica's wall clock and what it knows of the others', and with them the time that its rounds get while it leads.
//
// Replicas tell their clock when they answer a heartbeat or a candidate, so an elected leader knows the clocks of a majority. A reading goes
// on with the monotonic clock of this process, and stays right when the wall clock here is set.
type Clocks struct {
	now    func() time.Time // the wall clock
	logger *slog.Logger

	// mu guards the fields below.
	mu       sync.Mutex
	members  int
	readings map[raft.ServerID]reading
	off      time.Duration // how far the clock here is from the majority's while that decides, else 0

	// ahead is how far the newest round's time is ahead of the clock here, if that is over clockBound, else 0.
	ahead atomic.Int64
}

// reading is a wall clock as it was at a moment of this process.
type reading struct {
	wall int64
	at   time.Time
}

func NewClocks(now func() time.Time, members int, logger *slog.Logger) *Clocks {
	return &Clocks{now: now, members: members, logger: logger, readings: map[raft.ServerID]reading{}}
}

// SetVoters is told the voters. The clock of a replica that has left counts no more.
func (c *Clocks) SetVoters(voters []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members = len(voters)
	maps.DeleteFunc(c.readings, func(id raft.ServerID, _ reading) bool { return !slices.Contains(voters, string(id)) })
}

// RoundTime is the time of a round that leaves now: this replica's clock, unless it is further than clockBound from the median of
// the clocks of a majority. Of an even number of clocks the earlier of the middle ones counts, since a time that was too late can't be taken back.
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

// overruleLocked notes how far the clock here is off, and logs the beginning and the end.
func (c *Clocks) overruleLocked(off time.Duration) {
	switch {
	case off != 0 && c.off == 0:
		c.logger.Warn("this leader's clock is far from the majority's, whose time its rounds get: set the clock right", "off", roughly(off))
	case off == 0 && c.off != 0:
		c.logger.Info("this leader's clock agrees with the majority's again")
	}
	c.off = off
}

// Applied compares the time of an applied round with the clock here.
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
	c.logger.Warn("the time of rounds is ahead of the clock and stands still until the clock has caught up: no timer set from now on fires before",
		"ahead", roughly(ahead))
}

// Warning says for the status what is wrong with the clocks. round is the newest round's time.
func (c *Clocks) Warning(round int64) (ahead time.Duration, text string) {
	c.mu.Lock()
	off := c.off
	c.mu.Unlock()
	if off != 0 {
		text = fmt.Sprintf("the clock is %s off the majority's, which sets the time of rounds: set the clock right", roughly(off))
	}
	if ahead = time.Duration(round - c.now().UnixNano()); ahead > clockBound {
		return ahead, fmt.Sprintf("the time of rounds is %s ahead of the clock and stands still until the clock has caught up: timers wait", roughly(ahead))
	}
	return 0, text
}

// roughly leaves the fraction of a second away.
func roughly(d time.Duration) time.Duration { return d.Round(time.Second) }

// clockMark begins the address in the header of an answer that tells a clock. Raft reads the address of a request only.
const clockMark = "clock\x00"

// Stamp puts the clock here into the header of an answer.
func (c *Clocks) Stamp(h *raft.RPCHeader) {
	h.Addr = binary.LittleEndian.AppendUint64([]byte(clockMark), uint64(c.now().UnixNano()))
}

// Observe takes the clock that the header of an answer tells. An answer that took long says too little.
func (c *Clocks) Observe(id raft.ServerID, h raft.RPCHeader, asked time.Time) {
	if len(h.Addr) != len(clockMark)+8 || string(h.Addr[:len(clockMark)]) != clockMark || time.Since(asked) > clockBound/5 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readings[id] = reading{int64(binary.LittleEndian.Uint64(h.Addr[len(clockMark):])), time.Now()}
}
