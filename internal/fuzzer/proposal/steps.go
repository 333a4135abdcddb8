package proposal

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
	"github.com/lockstep-raft/lockstep/internal/gopackage/native/wire"
)

// StepsOf returns a step for each of the calls, with labels after those that r has used. The module issues other IDs
// than the native program has, so the steps refer to the replies that they took theirs from.
func (s *Source) StepsOf(r *runner.Runner, calls []wire.Call) (steps []sequence.Step) {
	issued := value.Issued{}
	for i, c := range calls {
		step := sequence.Step{Label: r.Labels + 1 + i, Action: sequence.Wait, Number: c.Time}
		if m := s.App.Last.ByName[c.Method]; m != nil {
			step = sequence.Step{Label: step.Label, Action: sequence.Call, Caller: s.target.Owner(),
				Canister: s.App.Name, Method: m.Name, Arg: slices.Concat(m.Header, c.Arg)}
			if len(m.Args) > 0 {
				step.Arg = m.Args[max(c.Fixed-1, 0)%len(m.Args)]
			}

			var reply []byte
			if len(c.Reply) > 0 {
				reply = append(candid.Header(s.App.Interface.Methods[m.Name].Results), c.Reply...)
			}
			if references := r.Adopt(issued, step, reply); len(m.Args) == 0 {
				step.References = references
			}
		}
		steps = append(steps, step)
	}
	return steps
}
