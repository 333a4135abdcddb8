package raftfsm

import (
	"strings"
	"testing"
)

func TestLockedStarts(t *testing.T) {
	const (
		start = "raft.NewRaft(0, (*T)(s), 0, 0, 0, 0);"
		lock  = "s.mu.Lock();"
		code  = `type S struct{ sync.Mutex; mu, other sync.RWMutex; a, b W; ok bool }; type T S
			type W struct{ sync.Mutex }
			type U struct{}; func (U) Restore() {}
			func (s *S) open() {` + start + `}; func (s *S) unlock() { s.mu.Unlock() }
			func (s *T) load() {` + lock + `}
			`
	)
	for _, c := range []struct{ name, launch, restore, want string }{
		{"deferred unlock", lock + "defer s.mu.Unlock();" + start, lock, "mu"},
		{"helpers", lock + "if s.ok { s.open() }", "s.load();", "mu"},
		{"early return", lock + "if s.ok { s.mu.Unlock(); return };" + start, lock, "mu"},
		{"embedded", "s.Lock();" + start, "s.Mutex.Lock();", "Mutex"},
		{"wrapped", "s.a.Lock();" + start, "s.a.Lock();", "a"},
		{"reader and writer", "s.mu.RLock();" + start, lock, "mu"},
		{"writer and reader", lock + start, "s.mu.RLock();", "mu"},

		{"two readers", "s.mu.RLock();" + start, "s.mu.RLock();", ""},
		{"locked later", start + lock, lock, ""},
		{"unlocked", lock + "s.mu.Unlock();" + start, lock, ""},
		{"unlocked in branches", lock + "if s.ok { s.mu.Unlock() } else { s.mu.Unlock() };" + start, lock, ""},
		{"unlocked by a helper", lock + "s.unlock();" + start, lock, ""},
		{"unlocked by the callee", lock + "s.run() }; func (s *S) run() { s.mu.Unlock();" + start, lock, ""},
		{"another branch", "if s.ok {" + lock + "} else {" + start + "}", lock, ""},
		{"another lock", "s.other.Lock();" + start, lock, ""},
		{"another wrapped lock", "s.a.Lock();" + start, "s.b.Lock();", ""},
		{"another machine", lock + "raft.NewRaft(0, U{}, 0, 0, 0, 0)", lock, ""},
		{"snapshots in memory", lock + "raft.NewRaft(0, (*T)(s), 0, 0, &raft.InmemSnapshotStore{}, 0)", lock, ""},
		{"start in a goroutine", lock + "go s.open(); go func() {" + start + "}()", lock, ""},
		{"goroutine of Restore", lock + start, "go s.load();", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := sourceOf(t, code+"func (s *S) Launch() {"+c.launch+"}\n"+
				"func (s *T) Restore(io.ReadCloser) error {"+c.restore+"return nil }")
			got := strings.Join(s.Candidates()[0].LockedStarts(), "; ")
			if name, _, _ := strings.Cut(strings.TrimPrefix(got, "Launch holds "), " "); name != c.want {
				t.Errorf("got %q, want the lock %q", got, c.want)
			}
		})
	}
}
