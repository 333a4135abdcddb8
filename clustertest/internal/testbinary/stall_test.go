package testbinary

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// In an exact run, a dump can take longer than pollEvery on the process's clock. The simulation must still get to run.
func TestSlowDumpsLeavePauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*pollEvery)
		defer cancel()
		ended, dumps := time.Now(), 0
		err := awaitStall(ctx, "", func() string {
			if pause := time.Since(ended); pause < pollEvery {
				t.Errorf("dump %d begins %v after the one before", dumps, pause)
			}
			time.Sleep(2 * pollEvery)
			ended, dumps = time.Now(), dumps+1
			return ""
		})
		if err != nil || dumps < 2 {
			t.Errorf("%d dumps and the error %v, want several and none", dumps, err)
		}
	})
}
