package check

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// A twin is a run that differs from its original in one source of nondeterminism: the clock, random numbers, map order
// or the time zone. The judge creates these checks for the sources that a machine has read, so All does not list them.

// Sources has, for each source, its name in //lockstep:accept and the advice on how to do without it.
var Sources = map[protocol.Source]struct {
	Accept accept.Check
	Advice string
}{
	protocol.Clock: {Accept: accept.Clock,
		Advice: "Each replica has its own clock, and replays the log later. Put the time into the entry."},
	protocol.Random: {Accept: accept.Random,
		Advice: "Each replica gets other numbers. Generate the value before proposing, and put it into the entry."},
	protocol.MapOrder: {Accept: accept.MapOrder,
		Advice: "The order of a map differs in each range. Sort its keys first."},
	protocol.TimeZone: {Accept: accept.TimeZone,
		Advice: "Replicas may run in different time zones. Call UTC on the time."},
}

// Twin returns the check that varies site.Source during the calls of a phase: at site.Line, or everywhere if that is
// empty. variant selects one of the ways to vary the source.
func Twin(in session.Phase, site protocol.Site, variant int) *Check {
	c := &Check{
		Name: twinName(in, site.Source), Accept: Sources[site.Source].Accept, Site: site,
		Base: Uninterrupted, SharesHistory: site.Source != protocol.MapOrder,
		Sides: [2]string{"in the original", "in the twin"}, Advice: Sources[site.Source].Advice,
	}
	if c.Name == protocol.TimeZone.String() { // a time from the clock has the local zone too
		c.ExplainedBy = []string{protocol.Clock.String()}
	}

	subject := "Apply"
	switch in {
	case session.InSnapshots:
		subject = "the state after Restore"
		c.Base = Restored
	case session.InConstructor:
		subject = "a value from the constructor reaches a reply or a snapshot, and"
		c.Traits = []policy.Fact{policy.IgnoresMemory}
	}
	c.Other = c.Base.In(session.Environment{Phase: in, EndsAtRestore: in == session.InSnapshots,
		Variation: protocol.Variation{Source: site.Source, Variant: variant, Line: site.Line}})

	c.Headline = fmt.Sprintf("%s depends on %v", subject, site.Source)
	if site.Line != "" {
		c.Headline += " at " + site.Line
	}
	if site.Via != "" {
		c.Headline += " (" + site.Via + ")"
	}
	return c
}

// twinName returns the Name of a Twin. Twins in Apply and in the constructor share theirs.
func twinName(in session.Phase, source protocol.Source) string {
	if in == session.InSnapshots {
		return source.String() + " in snapshots"
	}
	return source.String()
}

// twinNames returns the Names of a phase's twins, one for each source.
func twinNames(in session.Phase) (names []string) {
	for _, source := range protocol.Sources {
		names = append(names, twinName(in, source))
	}
	return names
}
