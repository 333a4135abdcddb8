package fsm

import (
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// mappedPages is the size of the memory in BenchmarkMapped: 64 MiB.
const mappedPages = 16384

// BenchmarkMapped applies rounds to a state that is mapped from a verified checkpoint. In "steady", each round rewrites
// one page. In "first", an operation is a round that replaces mapped pages, with its commit and its root.
//
//	go test -run '^$' -bench Mapped/steady -benchtime 50000x ./fsm
//	go test -run '^$' -bench Mapped/first -benchtime 15x ./fsm
func BenchmarkMapped(b *testing.B) {
	first := newReplica(b, Config{Engine: newEngine(b, canister.OptSpeed, sharedCache)})
	wantStatus(b, first.one(install(b, "memory")), StatusReplied)
	wantStatus(b, first.one(update("memory", "fill", fmt.Sprintf("area=%d pages=%[1]d", mappedPages))), StatusReplied)
	first.checkpoint()

	restore := func(b *testing.B) *replica {
		r := newReplica(b, Config{Engine: first.cfg.Engine})
		if err := r.Restore(first.openNewest()); err != nil {
			b.Fatal(err)
		}
		r.index = first.index
		if err := r.current.world.verifyFiles(); err != nil {
			b.Fatal(err)
		}
		return r
	}

	b.Run("steady", func(b *testing.B) {
		r := restore(b)
		for b.Loop() {
			wantStatus(b, r.one(update("memory", "random", "area=1 pages=1")), StatusReplied)
		}
	})

	b.Run("first", func(b *testing.B) {
		var replaced uint64
		for b.Loop() {
			b.StopTimer()
			r := restore(b)
			r.apply(&Round{}) // its audit spends the budget of the next round too
			b.StartTimer()

			wantStatus(b, r.one(update("memory", "random", fmt.Sprintf("area=%d pages=4096", mappedPages))), StatusReplied)

			b.StopTimer()
			stats := r.pages.Stats()
			replaced += stats.Live - stats.Files
			if err := r.Close(); err != nil {
				b.Fatal(err)
			}
			b.StartTimer()
		}
		b.ReportMetric(float64(b.Elapsed())/float64(replaced), "ns/page")
	})
}
