package clustertest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// maxUnknownHosts bounds the unknown hosts that are remembered.
const maxUnknownHosts = 5

// serviceTotals sums up the service's outcomes in the runs of a layer.
type serviceTotals struct {
	answered     int
	outages      map[outage.Kind]int // nil if no run has used the service
	reached      map[string]bool
	unknownHosts []string
	watches      history.WatchTotals
}

func (t *serviceTotals) add(o *serviceOutcome) {
	if o == nil {
		return
	}
	if t.outages == nil {
		t.outages, t.reached = map[outage.Kind]int{}, map[string]bool{}
	}

	t.answered += o.Answered
	t.watches.Merge(o.Watches)
	for _, struck := range o.Outages {
		t.outages[struck.Kind]++
	}
	for name, reached := range o.Reached {
		t.reached[name] = t.reached[name] || reached
	}
	t.unknownHosts = withHosts(t.unknownHosts, o.UnknownHosts...)
}

// withHosts adds the new hosts to a list, up to maxUnknownHosts.
func withHosts(list []string, hosts ...string) []string {
	for _, host := range hosts {
		if len(list) < maxUnknownHosts && !slices.Contains(list, host) {
			list = append(list, host)
		}
	}
	return list
}

// lines says what a layer that has passed has tested of the service, and what it has not. expected are the kinds of
// outages that its runs could have had.
func (t *serviceTotals) lines(expected []outage.Kind) (lines []string) {
	if t.outages == nil {
		return nil
	}

	var struck, missing []string
	for _, kind := range outage.Kinds {
		if n := t.outages[kind]; n > 0 {
			struck = append(struck, fmt.Sprint(n, " ", kind))
		} else if slices.Contains(expected, kind) {
			missing = append(missing, string(kind))
		}
	}
	text := plural.Of(t.answered, "answered request") + "; outages: " + cmp.Or(strings.Join(struck, ", "), "none")
	if len(struck) > 0 && len(missing) > 0 {
		text += "; none of " + strings.Join(missing, ", ")
	}
	lines = append(lines, text)
	lines = append(lines, watchLines(t.watches)...)

	for _, name := range slices.Sorted(maps.Keys(t.reached)) {
		if !t.reached[name] {
			lines = append(lines, "the process "+name+" has neither answered a request nor had an answer, so it is untested")
		}
	}
	if len(t.unknownHosts) > 0 {
		lines = append(lines, fmt.Sprintf("all requests to %q have failed, since HTTPClient reaches only the replicas "+
			"and the handlers of Serve", t.unknownHosts))
	}
	return lines
}
