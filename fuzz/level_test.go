package fuzz

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
)

// TestCompilersGiveTheSameSearch also switches the compiler while the search runs, at a step that nothing chooses.
func TestCompilersGiveTheSameSearch(t *testing.T) {
	search := func(config canister.EngineConfig) string {
		target := newTestTarget(t, testConfig{Steps: 3000}, appModule(t, "app", "self-transfer/fixed"))
		config.Probes = true
		config.CacheDir = target.Config.Cache

		s := newSearch(target.Target, target.options, Listener{})
		var err error
		if s.engine, err = canister.NewEngine(config); err != nil {
			t.Fatal(err)
		}
		defer s.close()
		if err := s.startWorkers(); err != nil {
			t.Fatal(err)
		}
		w := s.workers[0]
		if err := w.run(nil); err != nil || len(w.corpus) < 10 {
			t.Fatalf("%s: %d entries in the corpus: %v", config.OptLevel, len(w.corpus), err)
		}
		return fmt.Sprint(w.Work, len(w.corpus), w.Stats.Centers, target.Lines(w.Trace.Steps()))
	}

	want := search(canister.EngineConfig{OptLevel: canister.OptSpeed})
	for _, config := range []canister.EngineConfig{
		{OptLevel: canister.OptBaseline},
		{OptLevel: canister.OptTiered, Warmup: 20 * time.Millisecond},
	} {
		if got := search(config); got != want {
			t.Errorf("at level %s:\n%s\nwant\n%s", config.OptLevel, got, want)
		}
	}
}

func TestOnlyLongSearchesGetCranelift(t *testing.T) {
	for _, c := range []struct {
		options Options
		want    canister.OptLevel
	}{
		{Options{}, canister.OptTiered},
		{Options{Duration: time.Minute}, canister.OptTiered},
		{Options{Steps: 1_000_000}, canister.OptTiered},
		{Options{Steps: 1_000_000, Duration: time.Second}, canister.OptBaseline},
		{Options{Steps: 1000, Duration: time.Hour}, canister.OptBaseline},
	} {
		if got := c.options.level(); got != c.want {
			t.Errorf("%d steps in %v: %s, want %s", c.options.Steps, c.options.Duration, got, c.want)
		}
	}
}
