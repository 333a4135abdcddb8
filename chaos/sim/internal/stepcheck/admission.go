package stepcheck

import "github.com/lockstep-raft/lockstep/node/link"

// admission checks that a replica knows which cluster it belongs to, and takes requests from no other. All replicas of
// a run belong together, so this observer itself presents the handshakes of strangers.
type admission struct{ *tally }

func startAdmission(s *Suite) observer { return admission{&s.rules} }

// strangers are peers that differ from a member in one respect.
var strangers = []struct {
	name   string
	change func(*link.Hello)
}{
	{"a cluster of another name", func(h *link.Hello) { h.Cluster += "-other" }},
	{"a cluster with another identity", func(h *link.Hello) { h.Identity[1]++ }},
	{"another engine", func(h *link.Hello) { h.Engine += "-other" }},
	{"other initial members", func(h *link.Hello) { h.Members, h.Settled = []string{h.From}, false }},
	{"another bootstrap entry", func(h *link.Hello) { h.Identity[1], h.Settled = h.Identity[1]+1, false }},
	{"an empty disk", func(h *link.Hello) { h.Identity, h.Settled, h.Holding = link.Identity{}, false, link.HoldsNothing }},
	{"rounds but no identity", func(h *link.Hello) { h.Identity, h.Settled = link.Identity{}, false }},
	{"a restored backup", func(h *link.Hello) { h.Identity, h.Settled = link.Identity{8: ^h.Identity[8], 9: 1}, false }},
}

func (a admission) observe(r Replica, step Step) {
	s, ok := step.(Converged)
	if !ok || !a.covers(r) {
		return
	}

	own := *s.Peers.Own()
	a.require(r, own.Settled && own.Identity == s.Cluster, "presents the cluster identity %q (final: %v), but its state has %s",
		own.Identity, own.Settled, s.Cluster)
	a.require(r, s.Stored == s.Cluster, "has stored the cluster identity %q, but its state has %s", s.Stored, s.Cluster)

	// A handshake is compared in the order of the names, so there is a stranger on either side.
	for _, name := range []string{"-stranger", "~stranger"} {
		for _, stranger := range strangers {
			hello := own
			hello.From = name
			stranger.change(&hello)
			a.require(r, s.Peers.Admit(&hello) != "", "takes requests from a peer with %s", stranger.name)
		}
	}
}
