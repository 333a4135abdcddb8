package chaosrun

import (
	"context"
	"iter"
)

// One in twiceEvery jobs of a batch runs twice, to check that runs repeat.
const twiceEvery = 20

// Batch runs jobs concurrently, and passes the Outcome of each to the callback. It takes the next job only when it can
// start it, and none after ctx has ended.
func Batch(ctx context.Context, r Runner, jobs iter.Seq[Job], each func(Outcome)) {
	concurrently(func(yield func(Job) bool) {
		n := 0
		for j := range jobs {
			j.Twice, j.KeepFailed = r.Repeats() && n%twiceEvery == 0, true
			if n++; ctx.Err() != nil || !yield(j) {
				return
			}
		}
	}, r.Parallel(), func(j Job) Outcome { return r.Run(ctx, j) }, each)
}

// concurrently calls do for each input, on at most parallel goroutines. It calls each with the results, in the order in
// which they are ready.
func concurrently[In, Out any](inputs iter.Seq[In], parallel int, do func(In) Out, each func(Out)) {
	results, running := make(chan Out), 0
	for in := range inputs {
		go func() { results <- do(in) }()
		if running++; running >= parallel {
			each(<-results)
			running--
		}
	}
	for range running {
		each(<-results)
	}
}
