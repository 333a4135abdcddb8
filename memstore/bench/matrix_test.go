package bench

import (
	"testing"
	"time"
)

// TestSubjectWithoutTime: a block gets back the time that opening took. A subject that was not opened must not be measured then.
func TestSubjectWithoutTime(t *testing.T) {
	b, names := &run{ctx: t.Context()}, matrixTrackers()
	b.deadline = time.Now().Add(-time.Hour)
	subjects, failed := b.subjects(names, source{Name: "fresh"}, false)
	for i, name := range names {
		if subjects[i] != nil || failed[i] != outOfTime {
			t.Errorf("%s: series %v, reason %q", name, subjects[i], failed[i])
		}
	}
}
