package fsm

import (
	"crypto/rand"
	"encoding/binary"

	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// Entropy is the secret input of a round's or a query's random numbers, such as those of crypto/rand. A round's entropy
// is stored only in the log, so neither a response nor a checkpoint predicts later numbers.
//
// The zero value is no entropy. The numbers then follow from public values.
type Entropy [32]byte

// NewEntropy returns entropy from the operating system.
func NewEntropy() (e Entropy) {
	rand.Read(e[:]) // it never fails
	return e
}

// roundSeed returns the seed of all randomness in a round, given the root before it and its time.
func roundSeed(before pagetrie.Hash, time int64, e Entropy) pagetrie.Hash {
	text := append(append(make([]byte, 0, 96), "lockstep/seed/1"...), before[:]...)
	text = binary.BigEndian.AppendUint64(text, uint64(time))
	if e != (Entropy{}) {
		text = append(text, e[:]...)
	}
	return sha256x2.Sum(text)
}

// forCall returns the entropy for the nth call of a composite query. Otherwise two calls of one method would get the
// same numbers.
func (e Entropy) forCall(n uint64) Entropy {
	if e == (Entropy{}) {
		return e
	}
	return Entropy(hashParts("lockstep/call-entropy/1", binary.BigEndian.AppendUint64(e[:], n)))
}
