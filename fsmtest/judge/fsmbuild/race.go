package fsmbuild

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// findRaceFacts sets Program.Race, which describes the second binary that --race builds. Its getters are the methods
// that the judge calls concurrently with Apply.
func (b *Built) findRaceFacts(in *gobuild.Inspection) {
	modules := modulesOf(in)
	race := &fsmprogram.RaceBuild{Binary: filepath.Join(b.options.Scratch, "race.test"),
		UserFile: func(file string) string { return sources.UserFile(modules, file) }}
	b.Program.Race = race

	in.Try("the getters", func() {
		for _, g := range in.ConcurrentGetters() {
			t, method := g.Type.Obj(), g.Method.Name()
			race.Getters = append(race.Getters, protocol.Getter{Type: t.Pkg().Name() + "." + t.Name(), Method: method,
				Name: gotypes.Receiver(g.Method).Obj().Name() + "." + method})
		}
	})
}

// compileRace builds the binary with the race detector. That binary has no probes: their locks and atomics would order
// the user's accesses, and so hide races.
func (b *Built) compileRace(ctx context.Context) (err error) {
	tests := b.tests()
	tests.Binary = b.Program.Race.Binary
	if b.filesWithoutProbes != nil {
		tests.Files = b.filesWithoutProbes
	} else if b.filesWithoutBlocks != nil {
		tests.Files = b.filesWithoutBlocks
	}

	b.options.Phase("compiling with the race detector")
	if b.Program.IsAdapted {
		err = b.compiler.WithRace().Compile(ctx, tests)
	} else {
		_, err = b.taps.Compile(ctx, b.compiler.WithRace(), tests, requiredDeclaration)
	}
	if err != nil {
		return fmt.Errorf("with the race detector: %w", err)
	}
	return nil
}
