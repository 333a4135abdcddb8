package session

import "github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"

// Overlap delivers the entries of op one by one, with the concurrent calls of p. It is for a binary with the race
// detector.
func (s *Session) Overlap(op Apply, p protocol.Pairing) (protocol.Overlapped, *Failure) {
	if f := s.bootstrapBefore(op); f != nil {
		return protocol.Overlapped{}, f
	}

	s.clock.advance(op.Entries[0].AppendedAt)
	out, f := s.call(protocol.Request{Op: protocol.Overlap, Key: op.Entries[0].Index, Entries: op.Entries, Pairing: p})
	if f != nil {
		return protocol.Overlapped{}, f
	}
	return out.Overlapped, nil
}
