package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// shortText is the size of the stack buffer in which short inputs are concatenated for hashing, to avoid an allocation.
const shortText = 512

// hashParts hashes a domain tag followed by one byte string.
func hashParts(domain string, data []byte) pagetrie.Hash {
	if len(domain)+len(data) <= shortText {
		var text [shortText]byte
		n := copy(text[:], domain)
		return sha256x2.Sum(text[:n+copy(text[n:], data)])
	}
	h := sha256.New()
	h.Write([]byte(domain))
	h.Write(data)
	return pagetrie.Hash(h.Sum(nil))
}

// hashValue hashes a domain tag followed by a value's encoding. The value must be one of the state's encodable structs.
func hashValue(domain string, v any) pagetrie.Hash { return hashParts(domain, mustEncode(v)) }

// mustEncode returns the encoding of one of the state's encodable values.
func mustEncode(v any) []byte {
	encoded, err := encMode.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("fsm: encode %T: %v", v, err))
	}
	return encoded
}

// hashList hashes a domain tag followed by a list of hashes. They have a fixed size, so no count is needed.
func hashList(domain string, hashes []pagetrie.Hash) pagetrie.Hash {
	var text [shortText]byte
	all := append(text[:0], domain...)
	for i := range hashes {
		all = append(all, hashes[i][:]...)
	}
	return sha256x2.Sum(all)
}

func hashLimits(l Limits) (pagetrie.Hash, error) {
	encoded, err := encMode.Marshal(l)
	if err != nil {
		return pagetrie.Hash{}, fmt.Errorf("encode limits: %w", err)
	}
	return hashParts("lockstep/limits/2", encoded), nil
}

// hashedLimits caches the hash of the most recent limits, which rarely change.
type hashedLimits struct {
	limits Limits
	hash   pagetrie.Hash // hash of limits; zero until it is first computed
}

func (h *hashedLimits) of(l Limits) (pagetrie.Hash, error) {
	if h.hash != (pagetrie.Hash{}) && h.limits == l {
		return h.hash, nil
	}
	hash, err := hashLimits(l)
	if err == nil {
		h.limits, h.hash = l, hash
	}
	return hash, err
}

// hashItems hashes a domain tag followed by the hash of each item. It returns the zero hash if there are no items.
func hashItems[T any](domain string, items []T, hash func(T) pagetrie.Hash) pagetrie.Hash {
	if len(items) == 0 {
		return pagetrie.Hash{}
	}
	hashes := make([]pagetrie.Hash, len(items))
	for i, item := range items {
		hashes[i] = hash(item)
	}
	return hashList(domain, hashes)
}

// hashHead hashes a canister's fields other than lists and memories.
func hashHead(c *canisterRecord, pages pagetrie.Hasher) pagetrie.Hash {
	fields := c.head()
	text := append(make(cborWriter, 0, shortText), "lockstep/canister-head/2"...)
	head := pagetrie.Hash(sha256x2.Sum(text.canisterHead(&fields)))

	// Each later addition wraps the hash only if the canister has it. Roots of older states then stay as they were.
	if len(c.chunks.list) > 0 {
		head = hashList("lockstep/canister-with-chunks/1", []pagetrie.Hash{head, c.chunks.hash(pages)})
	}
	if c.profile != nil {
		head = c.hashExtra(head, pages)
	}
	if c.Rules == Rules1 { // the first release had no rule sets to hash
		return head
	}
	text = binary.BigEndian.AppendUint64(append(text[:0], "lockstep/canister-head/3"...), uint64(c.Rules))
	return sha256x2.Sum(append(text, head[:]...))
}

// hashCanister returns the hash of one entry of the canister table.
func hashCanister(c *canisterRecord, pages pagetrie.Hasher) pagetrie.Hash {
	parts := []pagetrie.Hash{hashHead(c, pages), c.State.Root(pages),
		hashItems("lockstep/contexts/1", c.Contexts, func(i *callContext) pagetrie.Hash { return i.hash }),
		hashItems("lockstep/calls/1", c.Calls, func(i *outCall) pagetrie.Hash { return i.hash }),
		hashItems("lockstep/queue/1", c.Queue, func(i *queued) pagetrie.Hash { return i.hash })}
	return hashList("lockstep/canister-entry/2", parts)
}

// root computes the state root. limits is the hash of s.Limits. It must be called before the state is published, since
// it caches hashes in the records that have none yet.
func (s *State) root(pages pagetrie.Hasher, limits pagetrie.Hash) pagetrie.Hash {
	text := s.appendRootPrefix(make([]byte, 0, shortText))
	text = binary.BigEndian.AppendUint64(text, uint64(s.Round))
	text = binary.BigEndian.AppendUint64(text, uint64(s.Time))
	text = append(text, limits[:]...)
	text = binary.BigEndian.AppendUint64(text, uint64(s.NextSession))
	text = binary.BigEndian.AppendUint64(text, uint64(s.NextCanister))

	sessions := s.sessions.root()
	text = append(text, sessions[:]...)

	// readBack has hashed the records that a round changed. Restored records have no hash yet.
	text = binary.BigEndian.AppendUint64(text, uint64(len(s.canisters)))
	for _, c := range s.canisters {
		if c.hash == (pagetrie.Hash{}) {
			c.hash = hashCanister(c, pages)
		}
		text = append(text, c.hash[:]...)
	}
	return sha256x2.Sum(text)
}

// appendRootPrefix appends the domain tag of the state root's version, and the fields that versions after 2 add.
func (s *State) appendRootPrefix(text []byte) []byte {
	switch {
	case !s.chartered():
		return append(text, "lockstep/state/2"...)
	case s.Rules < partsRules:
		text = binary.BigEndian.AppendUint64(append(text, "lockstep/state/3"...), uint64(s.Rules))
		return append(text, s.Cluster[:]...)
	}
	parts := s.hashOfParts()
	text = binary.BigEndian.AppendUint64(append(text, "lockstep/state/4"...), uint64(s.Rules))
	return append(append(text, s.Cluster[:]...), parts[:]...)
}
