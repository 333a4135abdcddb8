package session

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// Fixtures says how the test files of a binary are initialized.
type Fixtures struct {
	// Varies and Jumps are the values for Config.VariesFixtures and Config.FixtureJumps.
	Varies bool
	Jumps  string
	// Chains is as in protocol.Fixtures.
	Chains []uint64
}

// MayDiffer reports whether a fixture may have another value in the other binary, as after its package or function was
// renamed. One that was only added or removed changes no other, apart from later readings of the clock.
func (f Fixtures) MayDiffer(other Fixtures) bool {
	hasOwn := func(a, b Fixtures) bool {
		return slices.ContainsFunc(a.Chains, func(chain uint64) bool { return !slices.Contains(b.Chains, chain) })
	}
	return hasOwn(f, other) && hasOwn(other, f)
}

// ProbeFixtures returns the Fixtures of a binary, and the caveats that follow. It removes c.Dir.
//
// Equal fixtures collide if they choose a port or a file's name. That must be known before the first comparison: after
// a change of the setting, fields would differ that were equal in all new machines.
func ProbeFixtures(ctx context.Context, c process.Config, startTime time.Duration) (_ Fixtures, caveats []string) {
	c.Output = nil
	p := fixtureProbe{ctx: ctx, config: c, limit: process.Limit{Time: startTime}}
	defer func() { _ = RemoveAll(c.Dir) }() // the next Host reports what remains

	h := p.host("a", false)
	fixtures, isReady := p.start(h, true)
	h.Stop()
	p.config.FixtureJumps = fixtures.Jumps

	// A start that fails either way is the caller's to report.
	collides := func(starts func(varies bool) bool) bool { return !starts(false) && starts(true) }
	var varies bool
	if !isReady {
		varies = p.startsAfterKill(true)
	} else if fixtures.MayCollide {
		varies = collides(p.startsConcurrently) || collides(p.startsAfterKill)
	}

	const maxLines = 5
	if varies {
		caveats = []string{"test files were initialized differently in each process, " +
			"since equal random numbers and clocks made a start fail or retry"}
	} else if lines := fixtures.ProgramLines; len(lines) > 0 {
		if more := len(lines) - maxLines; more > 0 {
			lines = append(lines[:maxLines], fmt.Sprintf("and %d more", more))
		}
		caveats = []string{"these lines were not varied while test files were initialized: " + strings.Join(lines, ", ")}
	}
	return Fixtures{Varies: varies, Jumps: fixtures.Jumps, Chains: fixtures.Chains}, caveats
}

type fixtureProbe struct {
	ctx    context.Context
	config process.Config
	limit  process.Limit
}

func (p fixtureProbe) host(name string, varies bool) *Host {
	h := &Host{Config: p.config}
	h.Dir = filepath.Join(h.Dir, name)
	h.Folder = filepath.Join(h.Dir, "machine")
	h.VariesFixtures = varies
	return h
}

// start starts a process, and reports whether it gets past TestMain.
func (p fixtureProbe) start(h *Host, wipe bool) (protocol.Fixtures, bool) {
	if h.prepare(p.ctx, Environment{}, wipe) != nil {
		return protocol.Fixtures{}, false
	}
	return p.fixturesOf(h)
}

// fixturesOf asks a running process for its fixtures, and reports whether it has answered.
func (p fixtureProbe) fixturesOf(h *Host) (protocol.Fixtures, bool) {
	out, err := h.process.Call(protocol.Request{Op: protocol.Ready}, p.limit)
	if err != nil {
		return protocol.Fixtures{}, false
	}
	return out.Fixtures, true
}

// startsConcurrently reports whether two processes can each have a machine, as those of two jobs do.
func (p fixtureProbe) startsConcurrently(varies bool) bool {
	var randomReads []int64
	for seed, name := range []string{"a", "b"} {
		h := p.host(name, varies)
		defer h.Stop()
		o := Options{Clock: time.Now(), Seed: uint64(seed), Limit: p.limit, StartTime: p.limit.Time}
		if New(p.ctx, h, o).Do(Open{}) != nil {
			return false
		}

		fixtures, isReady := p.fixturesOf(h)
		if !isReady {
			return false
		}
		randomReads = append(randomReads, fixtures.RandomReads)
	}

	// If the second process had to try another port, further ones may run out of tries.
	return randomReads[0] == randomReads[1]
}

// startsAfterKill reports whether a process starts among the files that the TestMain of a killed one has left.
func (p fixtureProbe) startsAfterKill(varies bool) bool {
	h := p.host("a", varies)
	for _, wipe := range []bool{true, false} {
		_, isReady := p.start(h, wipe)
		h.Stop()
		if !isReady {
			return false
		}
	}
	return true
}
