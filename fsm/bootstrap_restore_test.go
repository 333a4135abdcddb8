package fsm

import (
	"encoding/binary"
	"testing"
)

// The session numbers after a restore are part of the log format.
func TestRestoreMessage(t *testing.T) {
	m, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	first, second, other := ClusterIdentity{7: 5, 8: 1}, ClusterIdentity{7: 9, 8: 1}, ClusterIdentity{7: 1, 8: 2}
	for i, step := range []struct {
		message  Message
		version  byte
		identity ClusterIdentity
		session  uint64
	}{
		{Charter{Cluster: ClusterIdentity{1}, Rules: Rules2}.Message(), 3, ClusterIdentity{1}, 1},
		{Charter{Cluster: first, Rules: Rules2}.RestoreMessage(), 4, first, 1<<40 + 5 + 2},
		{Charter{Cluster: second, Rules: Rules2}.RestoreMessage(), 4, first, 1<<40 + 5 + 3}, // of a deposed leader
		{Charter{Cluster: other, Rules: Rules2}.RestoreMessage(), 4, other, 2<<40 + 5 + 1 + 4},
	} {
		data, err := (&Round{Messages: []Message{step.message, {Kind: KindOpenSession}}}).Encode()
		if _, found := CharterIn(data); err != nil || !found || data[4] != step.version {
			t.Fatalf("step %d: round %x: %v", i, data, err)
		}
		round, err := DecodeRound(data)
		if err != nil {
			t.Fatal(err)
		}
		result, err := m.ApplyRound(uint64(i+1), round)
		if err != nil {
			t.Fatal(err)
		}
		s, session := m.Status(), binary.BigEndian.Uint64(result.Results[1].Reply)
		if s.Cluster != step.identity || s.Restored != (i > 0) || session != step.session {
			t.Errorf("step %d: identity %s, restored %v, session %d", i, s.Cluster, s.Restored, session)
		}
	}
}
