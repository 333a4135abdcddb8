package fsm

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// part is a component of the cluster-wide replicated state that was added in Rules4, such as the cycle supply or the
// request table. Each part is a field of State and is listed in State.parts, which makes the state root, checkpoints,
// restores and state comparisons cover it.
//
// A shallow copy of a State serves as a snapshot, so a part must never modify data that it points to; it must replace
// the data instead. The zero value of a part is empty, and parts stay empty under older rule sets.
type part interface {
	// hash returns a hash of all contents, or zero if the part is empty. It is called after every round, on raft's FSM
	// goroutine. That call may fill caches; later calls on the same state are concurrent and must only read.
	hash() pagetrie.Hash
	// stored returns the value to encode, as deterministic CBOR, in a checkpoint. It is called concurrently with
	// rounds.
	stored() any
	// load fills an empty part from the CBOR encoding of the value that stored returned. It returns an error for
	// contents that would be unsafe to use.
	load(encoded []byte) error
	// summary describes the contents in a few words, without secrets.
	summary() string
}

// waitingPart is a part that holds calls of the management canister that are answered in a later round.
type waitingPart interface {
	// waiting returns the origins of those calls.
	waiting() []origin
}

// namedPart is a component of the cluster-wide state (see part), with the name that identifies it in the state root and
// in checkpoints.
type namedPart struct {
	name string
	part
}

// parts lists the parts of the state, ascending by name.
func (s *State) parts() []namedPart {
	return []namedPart{
		{"cycles", &s.supply},
		{"keys", &s.secret},
		{"memory settings", &s.memory},
		{"outcalls", &s.outcalls},
		{"request clock", &s.clock},
		{"requests", &s.requests},
		{"sizes", &s.sizes},
		{"specified ids", &s.specified},
		{"stop deadlines", &s.stops},
	}
}

// storedPart is the encoding of one component of the cluster-wide state (see part) in a checkpoint's state table. Empty
// components are not stored.
type storedPart struct {
	_ struct{} `cbor:",toarray"`

	Name    string
	Encoded []byte
}

// hashOfParts hashes the names and hashes of the parts that are not empty.
func (s *State) hashOfParts() pagetrie.Hash {
	text := make([]byte, 0, shortText)
	for _, p := range s.parts() {
		if h := p.hash(); h != (pagetrie.Hash{}) {
			text = append(append(binary.AppendUvarint(text, uint64(len(p.name))), p.name...), h[:]...)
		}
	}
	return hashParts("lockstep/parts/1", text)
}

func (s *State) storeParts() ([]storedPart, error) {
	var out []storedPart
	for _, p := range s.parts() {
		if p.hash() == (pagetrie.Hash{}) {
			continue
		}
		encoded, err := encMode.Marshal(p.stored())
		if err != nil {
			return nil, fmt.Errorf("encode %s: %w", p.name, err)
		}
		out = append(out, storedPart{Name: p.name, Encoded: encoded})
	}
	return out, nil
}

func (s *State) loadParts(stored []storedPart) error {
	rest := s.parts()
	for _, p := range stored {
		i := slices.IndexFunc(rest, func(known namedPart) bool { return known.name == p.Name })
		if i < 0 {
			return frozen.Errorf("state table: part %q is unknown or out of order", p.Name)
		}
		if err := rest[i].load(p.Encoded); err != nil {
			return fmt.Errorf("state table: %s: %w", p.Name, err)
		}
		rest = rest[i+1:]
	}
	return nil
}

// describeParts returns a summary and a digest of each part that is not empty, by name.
func (s *State) describeParts() map[string]string {
	out := map[string]string{}
	for _, p := range s.parts() {
		if h := p.hash(); h != (pagetrie.Hash{}) {
			out[p.name] = fmt.Sprintf("%s, digest %.12s", p.summary(), h)
		}
	}
	return out
}

// waitingInParts returns the callers of the management calls that are still waiting for an answer (see waitingPart).
func (s *State) waitingInParts() (out []origin) {
	for _, p := range s.parts() {
		if holder, ok := p.part.(waitingPart); ok {
			out = append(out, holder.waiting()...)
		}
	}
	return out
}
