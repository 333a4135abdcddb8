package fuzz

// This file decides how much work a worker spends on bursts: fast batches of random updates (see burst.go). Their share
// is their work as a percentage of the strategies' work. Work is an estimate of CPU time, in units of fuel.
const (
	// minBurstShare is the share of bursts that show no advantage.
	minBurstShare = 5
	// maxBurstShare is the share of the most useful bursts.
	maxBurstShare = 400
	// maxShareWithSteps caps the share in a search with Options.Steps. Bursts come on top of those steps, so they make
	// such a search longer.
	maxShareWithSteps = 25

	// workBeforeBursts is the work that the strategies have to themselves. Until then, most bursts would take a new
	// edge and need a replay.
	workBeforeBursts = 3 * stallWork
	// fullSuccess is the percentage of successful calls from which an update does not lower the share.
	fullSuccess = 10
	// fullSpeedup is how many times as fast as the strategies bursts must be for their full share.
	fullSpeedup = 4
)

// share returns the share that bursts get now. Speed is all that they offer, so the share is high only while three
// things hold: the strategies find no new edges, random calls of every update succeed, and bursts are much faster.
func (b *bursts) share() uint64 {
	w := b.w
	if w.Work < workBeforeBursts {
		return 0
	}

	share := uint64(maxBurstShare)
	share = scaled(share, w.Work-w.workAtLastEdge, stallWork)
	share = scaled(share, b.lowestSuccessPercent(), fullSuccess)

	// The speedup is in tenths. At 1, bursts gain nothing.
	ordinaryStep, burstStep := w.Work/(w.Executed+1), (b.Work+b.overhead)/(b.Executed+1)
	speedup := 10 * ordinaryStep / (burstStep + 1)
	share = scaled(share, max(speedup, 10)-10, 10*(fullSpeedup-1))

	if w.search.options.Steps > 0 {
		share = min(share, maxShareWithSteps)
	}
	return max(share, minBurstShare)
}

// scaled returns n times part/whole, and at most n.
func scaled(n, part, whole uint64) uint64 { return n * min(part, whole) / whole }

// lowestSuccessPercent returns the lowest percentage of successful calls that any update has in bursts. It leaves out
// the methods that send invalid commands.
func (b *bursts) lowestSuccessPercent() uint64 {
	least := uint64(100)
	for _, updates := range b.updates {
		for _, m := range updates {
			if !m.IsInvalid() {
				least = min(least, 100*b.Succeeded[m.Center]/(b.Calls[m.Center]+1))
			}
		}
	}
	return least
}

// countedSteps returns the steps that the search reports. It includes the steps of bursts, except with Options.Steps,
// where the total should be the number that the user asked for.
func (w *worker) countedSteps() uint64 {
	if w.search.options.Steps > 0 {
		return w.Executed
	}
	return w.Executed + w.bursts.Executed
}
