package wire

import "fmt"

// State is what a node is doing.
type State uint8

// The states of a node. Only a running one takes calls and queries; all of them answer /v1/status.
const (
	// StateStarting: the data folder is being opened.
	StateStarting State = 1
	// StateRunning: the replica runs.
	StateRunning State = 2
	// StateRepairing: the replica restarts, to cut a log that contradicts a checkpoint from the leader, to leave behind what is damaged, or to end
	// a transfer of leadership that does not end.
	StateRepairing State = 3
	// StateDiverged: the replica's state was not the one that a leader attested; the evidence is kept.
	StateDiverged State = 4
	// StateFailed: the disk or another part of the world failed.
	StateFailed State = 5
	// StateStopped: Stop was called.
	StateStopped State = 6
	// StateRemoved: the replica is no member any more. It runs again when it is added again.
	StateRemoved State = 7
)

var States = [...]State{StateStarting, StateRunning, StateRepairing, StateDiverged, StateFailed, StateStopped, StateRemoved}

// String is the word in the client protocol.
func (s State) String() string {
	names := [...]string{StateStarting: "starting", StateRunning: "running", StateRepairing: "repairing",
		StateDiverged: "diverged", StateFailed: "failed", StateStopped: "stopped", StateRemoved: "removed"}
	if int(s) < len(names) && names[s] != "" {
		return names[s]
	}
	return fmt.Sprintf("state(%d)", uint8(s))
}

// MarshalText makes the state a word in JSON.
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads the word that MarshalText writes.
func (s *State) UnmarshalText(text []byte) error {
	for _, known := range States {
		if known.String() == string(text) {
			*s = known
			return nil
		}
	}
	return fmt.Errorf("unknown state %q", text)
}
