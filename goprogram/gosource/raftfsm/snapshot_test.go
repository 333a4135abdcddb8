package raftfsm

import "testing"

func TestNeverSnapshots(t *testing.T) {
	const machine = `type T struct{ n int; err error; last raft.Snapshot }
		var errOff = fmt.Errorf("off")
		type view struct{}; func (view) Release() {}; func (view) Persist(raft.Sink) error { return nil }
		type stub struct{ view }; func (*stub) Persist(raft.Sink) error { return fmt.Errorf("off") }
		func refuse() (raft.Snapshot, error) { return nil, errOff }
		func (t *T) Snapshot() (s raft.Snapshot, err error) { `
	for body, want := range map[string]bool{
		"return nil, errOff":    true,
		"return nil, nil":       true,
		"panic(0)":              true,
		"return refuse()":       true,
		"return view{}, errOff": true,
		"return &stub{}, nil":   true,

		"return view{}, t.err": false,
		"return t.last, nil":   false,
		"return t.Snapshot()":  false,
		"s = view{}; return":   false,

		"if t.n < 10000 { return nil, errOff }; return view{}, nil": false,
	} {
		if m, _ := findIn(t, machine+body+"}"); m.NeverSnapshots() != want {
			t.Errorf("%s: want %t", body, want)
		}
	}
}
