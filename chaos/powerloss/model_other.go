//go:build !linux || !amd64

package powerloss

import "github.com/lockstep-raft/lockstep/chaos/exact"

// Model tracks unsynced changes. There is no tracer on this system, so it is never called.
type Model struct{ Ignore func(Sync) bool }

// Calls implements exact.Observer.
func (*Model) Calls() []exact.CallFilter { return nil }

// Observe implements exact.Observer.
func (*Model) Observe(*exact.Call) {}

// Close does nothing.
func (*Model) Close() {}

func getxattr(string, string, []byte) (int, error) { return 0, ErrNoModel }
