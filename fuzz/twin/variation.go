package twin

import (
	"fmt"
	"time"

	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// variation is one way in which a twin differs from the original: the source that it varies, and how.
type variation struct {
	source hooks.Source
	// variant selects the behaviour of the source's hook, as in hooks.Settings.Variant.
	variant uint8
	// skew is how far the twin's wall clock is ahead of the original's. It may be negative.
	skew time.Duration
	// allAtOnce makes the twin apply all calls at the same time, as a replay of the log does.
	allAtOnce bool
	// pause is the additional time that passes before each of the twin's calls.
	pause time.Duration

	// reinstalled makes package initialization and New differ too. Such a twin needs a machine of its own.
	reinstalled bool
	// only limits the variation to one hooks.Read.Site, unless it is 0.
	only uint32
	// traced makes the twin report the stack of each read.
	traced bool
}

const (
	day  = 24 * time.Hour
	year = 365 * day
	// farSkew changes every part of a date and a time.
	farSkew = 400*day + time.Hour + 2*time.Minute + 3*time.Second + 4_005_006
)

// variations lists the variations of each source, the likeliest to show a difference first. variationsOf adds the
// orders of small maps. The large skews put the clock on either side of nearly all times that a search generates.
var variations = [hooks.Sources][]variation{
	hooks.MapOrder:   variants(hooks.SmallMap, 10),
	hooks.Select:     variants(0, 8),
	hooks.Goroutines: variants(0, hooks.LateGoroutines+1),
	hooks.Random:     variants(0, 4),
	hooks.HashSeed:   variants(0, 4),
	hooks.Clock: {{skew: farSkew}, {allAtOnce: true}, {pause: time.Hour + time.Second}, {variant: 40},
		{skew: 3 * time.Millisecond}, {skew: -farSkew}, {pause: 40 * day}, {skew: 100 * year}, {skew: -56 * year},
		{variant: 2}},
	hooks.Timer: {{allAtOnce: true}, {pause: 2 * time.Second}, {pause: 2 * day}},
	hooks.Zone:  {{variant: hooks.EastZone}, {variant: hooks.WestZone}},
}

// variants returns n variations whose variants count up from first.
func variants(first, n uint8) (list []variation) {
	for i := range n {
		list = append(list, variation{variant: first + i})
	}
	return list
}

// actsLater reports whether a read of the source starts something that may act in any later call.
func actsLater(source hooks.Source) bool { return source == hooks.Timer || source == hooks.Goroutines }

// maxReinstalled limits the variations of one source that get a machine of their own.
const maxReinstalled = 5

// variationsOf returns the variations of a source that can make a difference, given what initialization and the calls
// have read.
func variationsOf(source hooks.Source, initial, calls *reads) (list []variation) {
	all := func(read int) (list []variation) {
		if size := read - 1; source == hooks.MapOrder {
			// A small map has as many orders as entries. One more variation begins each range elsewhere.
			list = variants(0, uint8(min(size, hooks.SmallMap)))
			if size <= hooks.SmallMap {
				return append(list, variations[source][0])
			}
		}
		return append(list, variations[source]...)
	}

	// A timer or a goroutine that initialization has started can be varied in the calls alone.
	if calls[source] > 0 || actsLater(source) && initial[source] > 0 {
		list = all(calls[source])
	}

	// Any other read in initialization needs a reinstalled twin. Variations of the time between calls cannot affect
	// that read.
	if initial[source] > 0 && !actsLater(source) {
		n := 0
		for _, v := range all(initial[source]) {
			if !v.allAtOnce && v.pause == 0 && n < maxReinstalled {
				v.reinstalled = true
				list = append(list, v)
				n++
			}
		}
	}

	for i := range list {
		list[i].source = source
	}
	return list
}

// installation returns the settings of a reinstalled twin's initialization.
func (v *variation) installation() hooks.Settings {
	return hooks.Settings{Source: v.source, Only: v.only, Variant: v.variant, Skew: int64(v.skew)}
}

// at returns the settings and the time of the twin's i-th call. first is the index of the twin's first call.
func (v *variation) at(r *run, first, i int) (s hooks.Settings, time int64) {
	c := &r.calls[i]
	s, time = v.installation(), c.time
	s.Mode, s.Serial = c.settings.Mode, c.settings.Serial
	if v.traced {
		s.Mode |= hooks.Trace
	}

	// The pauses add up, to at most 100 years.
	paused := min(int64(i-first+1), int64(100*year/max(v.pause, day))) * int64(v.pause)
	switch {
	case v.source == hooks.Timer && v.allAtOnce: // only the machine's own clock makes timers fire
		time = 0
	case v.source == hooks.Timer:
		time += paused
	case v.allAtOnce:
		s.Drift = r.calls[len(r.calls)-1].time - c.time
	default:
		s.Drift = paused
	}
	return s, time
}

// sourceNames holds the words that follow "depends on" for each source. Scripts look for the word order, clock or
// random.
var sourceNames = [hooks.Sources]string{
	hooks.MapOrder:   "map order",
	hooks.Select:     "the order in which select tries its cases",
	hooks.Goroutines: "the order in which goroutines run",
	hooks.Random:     "random numbers",
	hooks.HashSeed:   "a random seed of hash/maphash",
	hooks.Clock:      "the clock",
	hooks.Timer:      "the clock, through a timer",
	hooks.Zone:       "the time zone of the local clock",
}

// note returns a sentence about the twin, or "" if the name of the source says it all.
func (v *variation) note() string {
	switch {
	case v.allAtOnce:
		return "The other replica applies all calls at once, as when it replays the log."
	case v.pause > 0:
		return fmt.Sprintf("The other replica lags by %s more with each call.", roughly(v.pause))
	case v.skew > 0:
		return fmt.Sprintf("The other replica's clock is %s ahead.", roughly(v.skew))
	case v.skew < 0:
		return fmt.Sprintf("The other replica's clock is %s behind.", roughly(-v.skew))
	case v.source == hooks.Clock:
		return "The other replica is slower: its clock advances within a call."
	}
	return ""
}

// roughly formats d in years or days if it has at least two of them.
func roughly(d time.Duration) string {
	switch {
	case d >= 2*year:
		return fmt.Sprintf("%d years", d/year)
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	}
	return d.String()
}
