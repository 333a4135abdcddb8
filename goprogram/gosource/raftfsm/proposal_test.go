package raftfsm

import (
	"go/types"
	"testing"
)

func TestProposers(t *testing.T) {
	s := sourceOf(t, `type T struct{}
		type node struct{ *raft.Raft }
		func (n node) propose() { n.Apply(nil) }

		func direct(r *raft.Raft)                                        { r.Apply(nil) }
		func helper(n node)                                              { n.propose() }
		func wrapped(n interface{ propose() })                           { n.propose() }
		func abstract(r interface{ Apply([]byte) raft.ApplyFuture })     { r.Apply(nil) }
		func value(apply func([]byte) raft.ApplyFuture)                  { apply(nil) }
		func status(r *raft.Raft)                                        { r.State() }
		func local(t *T)                                                 { t.Apply(nil) }
		func adapter(m raft.FSM)                                         { m.Apply(nil) }`)

	for name, want := range map[string]bool{"direct": true, "helper": true, "wrapped": true, "abstract": true,
		"value": true, "status": false, "local": false, "adapter": false} {
		fn := s.Root.Types.Scope().Lookup(name).(*types.Func)
		if got := s.Candidates()[0].IsProposer(fn); got != want {
			t.Errorf("%s proposes: got %t, want %t", name, got, want)
		}
	}
}
