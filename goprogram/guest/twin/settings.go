package twin

import (
	"encoding/binary"
	"time"
)

// Source is something that differs between the replicas of an ordinary Go program.
type Source uint8

// The sources.
const (
	None       Source = iota
	MapOrder          // of a map or a sync.Map
	Select            // the choice among ready cases
	Goroutines        // the order in which they run. A go statement counts as its read
	Random            // math/rand and crypto/rand
	HashSeed          // hash/maphash
	Clock
	Timer // a Clock read that schedules something; only the host can vary it
	Zone  // time.Local
	Sources
)

// Variable is the name of the module's variable that switches the hooks on. Its value is Settings.Encode in
// hexadecimal.
const Variable = "LOCKSTEP_TWIN"

// Mode is a set of flags.
type Mode uint8

const (
	// Trace makes each Read have its site and its stack.
	Trace Mode = 1 << iota
	// Sizes reports only the ranges over maps, each site and class of size once. It ignores the callers of messages.
	Sizes
	// Pinned makes random numbers depend only on Settings.Serial, and not on the numbers that were drawn before.
	Pinned
	// ShortReads gives Restore a reader that returns a few bytes at a time.
	ShortReads
	// WholeReply keeps the method's results in memory.
	WholeReply
	// East and West give the host the time zone of EastZone or WestZone, whichever source is varied.
	East
	West
)

// EastZone and WestZone are the variants of Zone that are furthest from UTC.
const EastZone, WestZone = 25, 0

// LocalOffset returns the offset of the local time zone that m selects, or 0.
func (m Mode) LocalOffset() time.Duration {
	switch {
	case m&East != 0:
		return ZoneOffset(EastZone)
	case m&West != 0:
		return ZoneOffset(WestZone)
	}
	return 0
}

// SmallMap is the number of entries up to which a map keeps them in one group, in the order of their insertion.
const SmallMap = 8

// LateGoroutines is the variant of Goroutines in which an entry of a raft.FSM does not wait for the goroutines that it
// has started.
const LateGoroutines = 4

// Settings say how the hooks behave. The zero value varies nothing, and reports the sources that are read.
type Settings struct {
	Mode Mode
	// Serial tells a message from the one before it.
	Serial uint16
	// Source is the one that is varied. Only, unless it is 0, limits that to one Read.Site.
	Source Source
	Only   uint32
	// Variant selects the variation. For MapOrder, one below SmallMap is the entry at which small maps begin, and
	// every fourth from 1 on shuffles large maps. For Select, it is the case that is tried first. For Clock, each read
	// advances the clock by Variant squared milliseconds. For Zone, see ZoneOffset.
	Variant uint8
	// Skew is added to the wall clock, and Drift to the monotonic clock too. Both are in nanoseconds, and apply
	// if Source is Clock or Timer.
	Skew, Drift int64
}

// ZoneOffset returns the offset of the local time zone for a variant from 0 to 25. It has half an hour, as in India, so
// that the minutes differ too.
func ZoneOffset(variant uint8) time.Duration {
	return time.Duration(variant)*time.Hour - 11*time.Hour - 30*time.Minute
}

// settingsMagic begins encoded Settings, which have settingsBytes. A caller has at most 29.
const (
	settingsMagic = "TW"
	settingsBytes = 27
)

// Encode returns s as the caller of a message.
func (s Settings) Encode() []byte {
	b := append(make([]byte, 0, settingsBytes), settingsMagic...)
	b = binary.LittleEndian.AppendUint64(b, uint64(s.Skew))
	b = binary.LittleEndian.AppendUint64(b, uint64(s.Drift))
	b = binary.LittleEndian.AppendUint32(b, s.Only)
	b = binary.LittleEndian.AppendUint16(b, s.Serial)
	return append(b, s.Variant, byte(s.Mode), byte(s.Source))
}

// DecodeSettings is the inverse of Encode. ok is false for any other bytes.
func DecodeSettings(b []byte) (s Settings, ok bool) {
	if len(b) != settingsBytes || string(b[:2]) != settingsMagic {
		return s, false
	}
	return Settings{
		Skew:    int64(binary.LittleEndian.Uint64(b[2:])),
		Drift:   int64(binary.LittleEndian.Uint64(b[10:])),
		Only:    binary.LittleEndian.Uint32(b[18:]),
		Serial:  binary.LittleEndian.Uint16(b[22:]),
		Variant: b[24],
		Mode:    Mode(b[25]),
		Source:  Source(b[26]),
	}, true
}
