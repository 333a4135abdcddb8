package sim

import (
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// marker returns the replica's raftguard.Marker, the persistent record of whether it has joined the cluster. The record
// is stored on the simulated device.
func (m *member) marker() raftguard.Marker { return deviceMarker{m, m.current()} }

type deviceMarker struct {
	m   *member
	inc *incarnation
}

// Joining implements raftguard.Marker.
func (d deviceMarker) Joining() (bool, error) {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.joining, nil
}

// Joined implements raftguard.Marker.
func (d deviceMarker) Joined() error {
	if d.inc != nil {
		d.inc.observe(stepcheck.Joined{})
	}
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	d.m.device.joining, d.m.device.joiningStrictly, d.m.device.emptied = false, false, false
	return nil
}

// Strictly reports whether the replica is joining after its log was quarantined.
func (d deviceMarker) Strictly() (bool, error) {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.joiningStrictly, nil
}

// JoinStrictly marks the replica as rejoining after a quarantine of its log.
func (d deviceMarker) JoinStrictly() error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	d.m.device.joining, d.m.device.joiningStrictly = true, true
	return nil
}

// Identity returns the stored cluster identity.
func (d deviceMarker) Identity() (link.Identity, error) {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.identity, nil
}

// Belong stores the cluster identity.
func (d deviceMarker) Belong(to link.Identity) error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	d.m.device.identity = to
	return nil
}

// Roster returns the stored membership.
func (d deviceMarker) Roster() []byte {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.roster
}

// KeepRoster stores the membership, unless this incarnation has crashed.
func (d deviceMarker) KeepRoster(text []byte) error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	if d.m.inc == d.inc {
		d.m.device.roster = text
	}
	return nil
}

// String implements raftguard.Marker.
func (d deviceMarker) String() string { return "device" }
