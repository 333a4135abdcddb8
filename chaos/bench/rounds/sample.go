package rounds

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// sample holds the raw measurements of one or more slices.
type sample struct {
	latencies []time.Duration
	elapsed   time.Duration
	cpuTime   time.Duration
	entries   uint64
}

func (s *sample) add(other sample) {
	s.latencies = append(s.latencies, other.latencies...)
	s.elapsed += other.elapsed
	s.cpuTime += other.cpuTime
	s.entries += other.entries
}

// row returns the figures of all calls in the samples together.
func (w *way) row(l load, samples ...sample) Row {
	var all sample
	for _, s := range samples {
		all.add(s)
	}
	slices.Sort(all.latencies)

	calls := len(all.latencies)
	row := Row{
		Operation: l.op,
		Clients:   l.clients,
		Way:       w.name,
		Rate:      float64(calls) / all.elapsed.Seconds(),
		Processor: micros(all.cpuTime) / float64(calls),
		Median:    micros(all.latencies[calls/2]),
		Tail:      micros(all.latencies[calls*99/100]),
		Longest:   micros(all.latencies[calls-1]),
	}
	if l.op == writes && all.entries > 0 {
		row.Batch = float64(calls) / float64(all.entries)
	}
	return row
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// addMemory sets the row's figures of memory to those of the system's largest replica.
func (s *system) addMemory(row *Row) error {
	for _, pid := range s.pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		if err != nil {
			return fmt.Errorf("read the memory of a replica: %w", err)
		}

		for line := range strings.Lines(string(text)) {
			var kib float64
			if _, err := fmt.Sscanf(line, "Pss: %f", &kib); err == nil {
				row.Resident = max(row.Resident, kib/1024)
			}
			if _, err := fmt.Sscanf(line, "Anonymous: %f", &kib); err == nil {
				row.Anonymous = max(row.Anonymous, kib/1024)
			}
		}
	}
	return nil
}
