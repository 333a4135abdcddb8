package sim

import (
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// marker is raftguard.Marker on the device.
func (m *member) marker() raftguard.Marker { return deviceMarker{m, m.current()} }

type deviceMarker struct {
	m    *member
	life *life
}

// Joining implements raftguard.Marker.
func (d deviceMarker) Joining() (bool, error) {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.joining, nil
}

// Joined implements raftguard.Marker.
func (d deviceMarker) Joined() error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	d.m.device.joining, d.m.device.strictly = false, false
	return nil
}

// Strictly is what node asks of a marker that knows it.
func (d deviceMarker) Strictly() (bool, error) {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.strictly, nil
}

// JoinStrictly is what node asks too.
func (d deviceMarker) JoinStrictly() error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	d.m.device.joining, d.m.device.strictly = true, true
	return nil
}

// Identity and Belong are what node asks of a marker that keeps the cluster's identity.
func (d deviceMarker) Identity() (link.Identity, error) {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.identity, nil
}

// Belong says so for good.
func (d deviceMarker) Belong(to link.Identity) error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	d.m.device.identity = to
	return nil
}

// Roster and KeepRoster are what node asks of a marker that keeps the members.
func (d deviceMarker) Roster() []byte {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.device.roster
}

// KeepRoster keeps nothing of a life that has lost its power.
func (d deviceMarker) KeepRoster(text []byte) error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	if d.m.life == d.life {
		d.m.device.roster = text
	}
	return nil
}

// String implements raftguard.Marker.
func (d deviceMarker) String() string { return "device" }
