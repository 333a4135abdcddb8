package history

import (
	"io"
	"strings"
	"testing"
)

// A replica's process writes histories of format 1.
func TestReportsSurviveAHistory(t *testing.T) {
	recorder, err := NewRecorder(RecorderConfig{Out: io.Discard,
		Header: Header{Format: 1, Replicas: 1, Layer: "real"}})
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []WatchReport{{}, {IsJudged: true}, {IsJudged: true, Violation: "a: b"}, {Warning: "c"}} {
		e := want.Event()
		e.Node = 1
		recorder.Add(e)
		got, _ := WatchReportOf(&e)
		if err := recorder.Flush(); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestTotalsKeepAFewDistinctWarnings(t *testing.T) {
	var run, all WatchTotals
	run.Add(WatchReport{})
	for w := range strings.FieldsSeq("a b a c d e f") {
		run.Add(WatchReport{IsJudged: true, Warning: w})
	}

	all.Merge(run)
	all.Merge(run)
	if all.Judged != 14 || all.Skipped != 2 || strings.Join(all.Warnings, " ") != "a b c d e" {
		t.Errorf("got %+v", all)
	}
}
