package proposal

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// StepsOf converts native calls and waits to steps for the module, with labels after the last that r has used. The
// module issues other IDs than the native program did, so a step refers to the earlier reply from which it took an ID,
// and gets the module's ID when it runs.
func (s *Source) StepsOf(r *runner.Runner, calls []wire.Call) (steps []sequence.Step) {
	issued := value.Issued{}
	for i, c := range calls {
		step := sequence.Step{Label: r.Labels + 1 + i, Action: sequence.Wait, Number: c.Time}
		if m := s.App.Last.ByName[c.Method]; m != nil {
			step = sequence.Step{Label: step.Label, Action: sequence.Call, Caller: s.target.Owner(),
				Canister: s.App.Name, Method: m.Name, Arg: slices.Concat(m.Header, c.Arg)}
			// The user has prescribed the arguments, and the native search has seen only an approximation.
			if len(m.Args) > 0 {
				step.Arg = m.Args[max(c.Fixed-1, 0)%len(m.Args)]
			}

			var reply []byte
			if len(c.Reply) > 0 {
				reply = moduleReply(s.App.Interface.Methods[m.Name].Results, c.Reply)
			}
			if references := r.BindExternalCall(issued, step, reply); len(m.Args) == 0 {
				step.References = references
			}
		}
		steps = append(steps, step)
	}
	return steps
}

// moduleReply returns a native reply as the module writes it, so that a path leads to the same value in both. Natively,
// a JSON value that is a string lacks its quotes.
func moduleReply(results []*candid.Type, native []byte) []byte {
	message := append(candid.Header(results), native...)
	if !clientjson.HasValue(results) {
		return message
	}
	return value.Rewrite(message, func(p candid.Part, encoded []byte) []byte {
		if !clientjson.IsValue(p.Type) {
			return nil
		}
		return value.AppendContents(nil, value.Text, clientjson.ValueText(value.Contents(value.Text, encoded)))
	})
}
