package fsm

import (
	"math"

	"github.com/lockstep-raft/lockstep/canister"
)

// canisterHead appends the encoding of h.
func (w cborWriter) canisterHead(h *canisterHead) cborWriter {
	w = w.array(11).uint(uint64(h.ID)).text(h.Name).bytes(h.Module[:]).list(len(h.Controllers), h.Controllers == nil)
	for _, c := range h.Controllers {
		w = w.bytes(c)
	}
	w = w.canisterLimits(&h.Limits).uint(h.Version).uint(uint64(h.Life)).uint(h.Timer)
	w = w.uint(uint64(h.NextContext)).uint(uint64(h.NextCall))
	if len(h.Stops) == 0 {
		return w.list(0, h.Stops == nil)
	}
	return append(w, mustEncode(h.Stops)...)
}

// canisterLimits appends the encoding of l: a map whose keys are sorted by length, then alphabetically.
func (w cborWriter) canisterLimits(l *canister.Limits) cborWriter {
	return w.head(cborMap, 6).
		text("Fuel").uint(l.Fuel).
		text("ReplyBytes").uint(l.ReplyBytes).
		text("StackUnits").uint(l.StackUnits).
		text("InstallFuel").uint(l.InstallFuel).
		text("MemoryBytes").uint(l.MemoryBytes).
		text("StableBytes").uint(l.StableBytes)
}

// cycleSupply appends the encoding of c.
func (w cborWriter) cycleSupply(c *cycleSupply) cborWriter {
	return w.array(2).array(2).uint(c.Minted.Hi).uint(c.Minted.Lo).array(2).uint(c.Burned.Hi).uint(c.Burned.Lo)
}

// session appends the encoding of s.
func (w cborWriter) session(s *session) cborWriter {
	r := &s.Result
	w = w.array(5).uint(uint64(s.ID)).uint(s.LastUse).uint(s.Sequence)
	w = w.array(7).uint(uint64(r.Status)).bytes(r.Reply).uint(uint64(r.RejectCode)).text(r.Text).uint(r.Fuel)
	w = w.uint(uint64(r.Round)).array(2).uint(uint64(r.Ref.Round)).uint(r.Ref.Position)
	return w.bool(s.ReplyDropped)
}

// leastMessageBytes is the length of the shortest encoded Message: the array's head, and a byte for each field.
const leastMessageBytes = 1 + 10

// decodePlainRound decodes the payload of a round without extra fields. If ok is false, the payload is invalid or
// unusual, and the caller must use decMode.
func decodePlainRound(payload []byte) (round Round, ok bool) {
	r := cborReader{rest: payload}
	r.array(3)
	round.Time = int64(r.head(cborUint, math.MaxInt64))
	r.array(2)
	round.Attested.Round = RoundNumber(r.uint())
	if root := round.Attested.Root[:]; copy(root, r.take(r.head(cborBytes, uint64(len(root))))) < len(root) {
		return round, false
	}
	if !r.skip(cborNull) {
		round.Messages = make([]Message, r.head(cborArray, uint64(min(MaxRoundMessages, len(r.rest)/leastMessageBytes))))
	}
	for i := range round.Messages {
		r.message(&round.Messages[i])
	}
	return round, !r.failed && len(r.rest) == 0
}

func (r *cborReader) message(m *Message) {
	r.array(10)
	m.Kind, m.Session, m.Sequence = Kind(r.uint8()), SessionID(r.uint()), r.uint()
	m.Caller, m.Canister, m.Method, m.Arg, m.Module = r.bytes(), r.text(), r.text(), r.bytes(), r.bytes()
	m.SkipPreUpgrade, m.Memory = r.bool(), canister.MemoryPersistence(r.uint8())
}
