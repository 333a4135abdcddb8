package fuzz

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

func TestExportedLogsHaveOnlyValidEntries(t *testing.T) {
	x := &exporter{search: &search{target: &runner.Target{}}, prefixes: map[uint64]bool{}}
	start := x.target.StartTime()
	entries := []runner.Entry{
		{Index: 3, Data: []byte("given"), At: start},
		{Index: 4, Data: []byte("damaged"), At: start, IsGenerated: true},
		{Index: 5, Data: []byte("undone"), At: start, IsGenerated: true, IsCommand: true, IsUndone: true},
		{Index: 5, Data: []byte("put"), At: start, IsGenerated: true, IsCommand: true},
		{Index: 9, Data: []byte("panics"), At: start.Add(time.Hour), IsGenerated: true, IsCommand: true, IsUndone: true},
	}
	x.add("whole", entries)
	x.add("prefix", entries[:4])
	x.add("invalid", entries[1:2])

	var got []string
	for _, log := range x.logs {
		for _, e := range log.Entries {
			got = append(got, fmt.Sprintf("%s %d %s %v %t", log.Name, e.Index, e.Data, e.At.Sub(log.Start),
				e.IsGenerated))
		}
	}
	want := []string{"whole 3 given 1ms false", "whole 5 put 2ms true", "whole 9 panics 1h0m0s true"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
