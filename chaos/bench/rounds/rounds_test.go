package rounds

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// forgetful keeps the first value of each key.
type forgetful map[string][]byte

func (f forgetful) put(_ context.Context, key string, value []byte) error {
	if f[key] == nil {
		f[key] = value
	}
	return nil
}

func (f forgetful) get(_ context.Context, key string) ([]byte, error) { return f[key], nil }

func TestALostWriteIsNoFigure(t *testing.T) {
	w := &way{"forgetful", &system{written: make([]uint32, 9)}, forgetful{}}
	for i, op := range []operation{writes, reads, writes, reads} {
		if _, err := w.run(t.Context(), load{op: op, clients: 1}); (err != nil) != (i == 3) {
			t.Errorf("sweep %d: %v", i, err)
		}
	}
}

func TestRowCountsEverySlice(t *testing.T) {
	const ms = time.Millisecond
	quick := sample{latencies: []time.Duration{ms, ms}, elapsed: 2 * ms, cpuTime: ms}
	slow := sample{latencies: []time.Duration{96 * ms}, elapsed: 96 * ms, cpuTime: 48 * ms}

	got := new(way).row(load{}, quick, slow, quick)
	if want := (Row{Rate: 50, Processor: 10_000, Median: 1000, Tail: 96_000, Longest: 96_000}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestGoals(t *testing.T) {
	r := Result{Rows: []Row{
		{Operation: writes, Clients: 1, Way: lockstepStream, Median: 130},
		{Operation: writes, Clients: 1, Way: etcdGRPC, Median: 100},
		medianRow([]Row{{Operation: writes, Clients: 256, Way: lockstepRequests, Rate: 900, Processor: 149}, {Rate: 100, Processor: 1}, {Rate: 5, Processor: 200}}),
		{Operation: writes, Clients: 256, Way: bareRaft, Rate: 120},
		{Operation: writes, Clients: 256, Way: etcdHTTP, Rate: 50},
		{Operation: writes, Clients: 256, Way: lockstepSigned, Rate: 49},
		{Operation: reads, Clients: 256, Way: lockstepRequests, Rate: 1},
		{Operation: writes, Clients: 16, Way: lockstepStream, Rate: 19},
		{Operation: writes, Clients: 16, Way: etcdGRPC, Rate: 10},
		{Operation: reads, Clients: 256, Way: lockstepStream, Rate: 15},
		{Operation: reads, Clients: 256, Way: etcdGRPC, Rate: 10},
	}}
	var got []string
	for _, f := range r.goals() {
		got = append(got, fmt.Sprint(f.Measured, " ", f.Met))
	}
	want := "1.30x false, 2.00x true, 1.20x false, 149.00 us true, 0.49x false, 1.90x false, 1.50x true"
	if strings.Join(got, ", ") != want {
		t.Errorf("%q, want %s", got, want)
	}
}
