package fsmcheck

import (
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
)

// noGenerator lets walks apply saved and stale logs whose format is unknown.
type noGenerator struct{}

func (noGenerator) Begin(uint64)                                 {}
func (noGenerator) Next(time.Time) ([]byte, bool)                { return nil, false }
func (noGenerator) Observe(fsmlog.Entry, fsmprogram.Observation) {}
func (noGenerator) Position() any                                { return nil }
func (noGenerator) Resume(any)                                   {}
func (g noGenerator) Renewed([]fsmlog.Log) fsmprogram.Generator  { return g }
