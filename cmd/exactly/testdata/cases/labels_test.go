package cases

import (
	"context"
	"os"
	"runtime/pprof"
	"testing"
)

// The labels appear in the first line of the leaked goroutine's stack.
func TestLabeledLeak(t *testing.T) {
	// This is the default from a go line of 1.27 on. It must outlast the test, since leaks are checked at the end.
	os.Setenv("GODEBUG", os.Getenv("GODEBUG")+",tracebacklabels=1")

	pprof.Do(t.Context(), pprof.Labels("job", "a [b]: c"), func(context.Context) {
		go func() { make(chan int) <- 1 }()
	})
}
