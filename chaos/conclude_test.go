package chaos

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowVerdictReportsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		r := &run{Every: time.Second, Judging: func(step string, elapsed time.Duration) {
			got = append(got, fmt.Sprint(step, " ", elapsed))
		}}
		r.withProgress("quick", func() { time.Sleep(time.Second / 2) })
		r.withProgress("slow", func() { time.Sleep(5 * time.Second / 2) })
		if want := []string{"slow 1s", "slow 2s"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
