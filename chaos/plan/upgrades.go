package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// UpgradeTimes returns the times of w.Upgrades, which must be valid.
func (w *Workload) UpgradeTimes() []time.Duration {
	times, _ := parseTimes(w.Upgrades)
	return times
}

// parseTimes parses times in ascending order, which commas separate.
func parseTimes(text string) (times []time.Duration, ok bool) {
	for word := range strings.SplitSeq(text, ",") {
		at, err := time.ParseDuration(word)
		if err != nil || at < 0 || at > MaxTime {
			return nil, false
		}
		times = append(times, at)
	}
	return times, slices.IsSorted(times)
}

func timesValue(key Key, p *string) value {
	return value{key, "TIME,...", func() string { return *p }, func(text string) error {
		times, ok := parseTimes(text)
		if !ok {
			return fmt.Errorf("%s=%s: write times in ascending order, such as 2s,7.5s", key, clip(text))
		}
		var words []string
		for _, at := range times {
			words = append(words, at.String())
		}
		*p = strings.Join(words, ",")
		return nil
	}}
}

// dropFirstUpgrade and dropLastUpgrade are steps of shrinking.
func dropFirstUpgrade(p *Plan) { _, p.Workload.Upgrades, _ = strings.Cut(p.Workload.Upgrades, ",") }

func dropLastUpgrade(p *Plan) {
	p.Workload.Upgrades = p.Workload.Upgrades[:max(0, strings.LastIndexByte(p.Workload.Upgrades, ','))]
}
