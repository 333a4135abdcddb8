package session

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
)

// ProbeFixtures returns Config.VariesFixtures for a binary, and the caveats that follow. It removes c.Dir.
//
// Equal fixtures collide if they choose a port or a file's name. That must be known before the first comparison: after
// a change of the setting, fields would differ that were equal in all new machines.
func ProbeFixtures(ctx context.Context, c process.Config, startTime time.Duration) (varies bool, caveats []string) {
	c.Output = nil
	p := fixtureProbe{ctx: ctx, config: c, limit: process.Limit{Time: startTime}}
	defer func() { _ = RemoveAll(c.Dir) }() // the next Host reports what remains

	h := p.host("a", false)
	fixtures, isReady := p.start(h, true)
	h.Stop()
	if isReady && !fixtures.MayCollide && len(fixtures.ProgramLines) == 0 {
		return false, nil
	}

	for _, starts := range []func(varies bool) bool{p.startsConcurrently, p.startsAfterKill} {
		if !starts(false) && starts(true) {
			return true, []string{"test files were initialized differently in each process, " +
				"since a start failed with equal random numbers and clocks"}
		}
	}
	if len(fixtures.ProgramLines) > 0 {
		caveats = []string{"these lines were not varied while test files were initialized: " +
			strings.Join(fixtures.ProgramLines, ", ")}
	}
	return false, caveats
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
	if h.prepare(p.ctx, Environment{}, wipe) == nil {
		if out, err := h.process.Call(protocol.Request{Op: protocol.Ready}, p.limit); err == nil {
			return out.Fixtures, true
		}
	}
	return protocol.Fixtures{}, false
}

// startsConcurrently reports whether two processes can each have a machine, as those of two jobs do.
func (p fixtureProbe) startsConcurrently(varies bool) bool {
	for seed, name := range []string{"a", "b"} {
		h := p.host(name, varies)
		defer h.Stop()
		o := Options{Clock: time.Now(), Seed: uint64(seed), Limit: p.limit, StartTime: p.limit.Time}
		if New(p.ctx, h, o).Do(Open{}) != nil {
			return false
		}
	}
	return true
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
