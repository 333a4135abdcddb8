package metadata

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// PeriodicSection is the custom section that lists the updates under //lockstep:every. Each line is "METHOD PERIOD",
// with the method's name in the module and a Go duration. Readers ignore other lines.
const PeriodicSection = program.PrivateSection + program.GoMetadata + ":periodic"

// MinPeriod is the shortest period of a method.
const MinPeriod = time.Second

// NoPeriodicVariable names the environment variable by which a drill turns off its replicas' periodic calls. Unlike
// the flag --no-periodic, it does not keep a replica of an older release from starting.
const NoPeriodicVariable = "LOCKSTEP_NO_PERIODIC"

// Periods has the period of each periodic method.
type Periods map[string]time.Duration

// Encode returns the contents of PeriodicSection.
func (p Periods) Encode() string {
	var b strings.Builder
	for _, method := range slices.Sorted(maps.Keys(p)) {
		b.WriteString(method + " " + p[method].String() + "\n")
	}
	return b.String()
}

// ParsePeriods is the inverse of Encode. It omits a method whose period is below MinPeriod.
func ParsePeriods(section []byte) Periods {
	periods := Periods{}
	for line := range strings.Lines(string(section)) {
		method, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		if period, err := time.ParseDuration(text); err == nil && period >= MinPeriod {
			periods[method] = period
		}
	}
	return periods
}
