package localcluster

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/host/portreserve"
)

// Ports holds the reservations of a cluster's addresses. They keep other local clusters from taking a port before its
// replica listens, or while the replica restarts.
type Ports []*portreserve.Reservation

// Close releases the reservations.
func (p Ports) Close() error {
	var errs []error
	for _, r := range p {
		errs = append(errs, r.Close())
	}
	return errors.Join(errs...)
}

// AssignPorts assigns free loopback ports to the members. The ports do not stay reserved: if another process takes one
// first, the caller must assign again.
func (m *Manifest) AssignPorts() error {
	ports, err := ReserveNewPorts(m)
	return errors.Join(err, ports.Close())
}

// ReserveNewPorts assigns free loopback ports to the members, and reserves them.
func ReserveNewPorts(m *Manifest) (ports Ports, err error) {
	for _, address := range m.addresses() {
		r, err := portreserve.Any()
		if err != nil {
			return nil, errors.Join(err, ports.Close())
		}
		ports, *address = append(ports, r), r.Addr
	}
	return ports, nil
}

// reserveOwnPorts reserves the addresses that the members have. It fails if one is taken.
func (m *Manifest) reserveOwnPorts() (ports Ports, err error) {
	for _, address := range m.addresses() {
		r, err := portreserve.At(*address)
		if err != nil {
			return nil, errors.Join(err, ports.Close())
		}
		ports = append(ports, r)
	}
	return ports, nil
}

func (m *Manifest) addresses() (all []*string) {
	for i := range m.Nodes {
		all = append(all, &m.Nodes[i].Raft, &m.Nodes[i].HTTP)
	}
	return all
}

// SetManifestWithPorts assigns free ports to the members of m, and writes it as the folder's manifest. The ports stay
// reserved until the folder is closed.
func SetManifestWithPorts(f *Folder, m Manifest) error {
	ports, err := ReserveNewPorts(&m)
	if err != nil {
		return err
	}
	f.ports = append(f.ports, ports...)
	return f.SetManifest(m)
}

// setClientPorts is like SetManifestWithPorts, but gives the members the client ports from first on. They keep their
// Raft ports if those are free.
func setClientPorts(f *Folder, m Manifest, first int) error {
	last := first + len(m.Nodes) - 1
	if first < 1 || last > math.MaxUint16 {
		return fmt.Errorf("the replicas would have the ports %d to %d: want 1 to %d", first, last, math.MaxUint16)
	}

	// The client ports come first, so that no Raft port takes one of them.
	m.Nodes = slices.Clone(m.Nodes)
	for i := range m.Nodes {
		r, err := portreserve.At(fmt.Sprintf("127.0.0.1:%d", first+i))
		if err != nil {
			return fmt.Errorf("the replicas need the ports %d to %d: %w", first, last, err)
		}
		f.ports = append(f.ports, r)
		m.Nodes[i].HTTP = r.Addr
	}

	for i := range m.Nodes {
		var r *portreserve.Reservation
		if address := m.Nodes[i].Raft; address != "" {
			r, _ = portreserve.At(address) // another port will do
		}
		if r == nil {
			var err error
			if r, err = portreserve.Any(); err != nil {
				return err
			}
		}
		f.ports = append(f.ports, r)
		m.Nodes[i].Raft = r.Addr
	}
	return f.SetManifest(m)
}
