package localcluster

import (
	"errors"

	"github.com/lockstep-raft/lockstep/node"
)

// AssignPorts assigns free loopback ports to the members. The ports do not stay reserved: if another process takes one
// first, the caller must assign again.
func (m *Manifest) AssignPorts() error {
	var held []*node.Reservation
	var errs []error
	take := func() (address string) {
		r, err := node.Reserve()
		if err != nil {
			errs = append(errs, err)
			return ""
		}
		held = append(held, r)
		return r.Addr
	}
	for i := range m.Nodes {
		m.Nodes[i].Raft, m.Nodes[i].HTTP = take(), take()
	}
	for _, r := range held {
		errs = append(errs, r.Close())
	}
	return errors.Join(errs...)
}
