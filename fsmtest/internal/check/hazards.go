package check

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// hazardChecks compare nothing: they watch one run for behaviour that may harm the server around the machine. They only
// warn, since the harm depends on the server. In a report, the name of a method precedes their Headline.
var hazardChecks = []*Check{
	{
		Name: "removed folder", Accept: accept.RemovedFolder, Stage: Delivery,
		When: func(c Context) bool { return c.HasFolder && c.RemovesFolders },
		Base: &Run{Ops: func(s Script) Ops {
			return Ops{session.Open{}, session.ReplayedRemoval{Entries: s.Apply(0, len(s.Entries))}}
		}},
		Reports: isHazard, Traits: []policy.Fact{policy.Advisory},
		Headline: "removes a live folder when a restart replays the log",
		Advice: "Any file that your server has put there is lost. Store the index of the last entry and leave the " +
			"disk alone up to it, or name each folder after the index that creates it.", AdvisesFailures: true,
		CaveatIfStuck: "folders were not watched during a replay, since a call has hung or crashed",
	},
}

func isHazard(f *session.Failure) bool { return f.Is(session.Hazard) }
