package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// RoundNumber counts the rounds of a cluster from 1; 0 is the empty state before the first.
type RoundNumber uint64

// Round is one Raft log entry: an ordered batch of messages with the time at which the leader proposed it.
type Round struct {
	_ struct{} `cbor:",toarray"`

	// Time is the leader's clock, in nanoseconds since the Unix epoch. The state machine makes it strictly increasing:
	// if it is not later than the previous round's time, that time plus one nanosecond is used instead.
	Time int64
	// Attested is the newest round that the leader had applied, and the leader's root for it. Every replica that still
	// has its own root for that round compares the two roots. Attested is not stored in the state.
	Attested Attestation
	Messages []Message
	// Entropy seeds the round's random numbers. A leader sets it from EntropyRules on. It is not stored in the state.
	Entropy Entropy `cbor:"-"`
}

// Attestation is a replica's report of its state root after a round. The zero value attests nothing.
type Attestation struct {
	_ struct{} `cbor:",toarray"`

	Round RoundNumber   `json:"round"`
	Root  pagetrie.Hash `json:"root"`
}

// The frame around an encoded round:
//
//	offset  size  field     meaning
//	0       4     magic     "LSRD"
//	4       1     version   the oldest that can hold the round: see below
//	5       4     checksum  CRC-32C of the payload, little endian
//	9       …     payload   the Round as deterministic CBOR (RFC 8949 §4.2), structs as arrays
//
// In version entropyRound, the payload has a prefix before the CBOR:
//
//	9       32    entropy   not all zero
//	41      1     version   the oldest that can hold the messages, which determines the CBOR
//
// The checksum is there because the log store keeps none of its own.
const (
	roundMagic         = "LSRD"
	roundHeaderBytes   = 9
	entropyPrefixBytes = len(Entropy{}) + 1

	// plainRound is the oldest format version, and the only one that release 5eaa3a7 reads. That release must stop at a
	// charter instead of misreading it, so a round with a charter has version bootstrapRound.
	plainRound     = 2
	bootstrapRound = 3
	// restoreRound is the version of a round with a KindRestore message. Release 77f368f does not know that kind, and
	// the version makes it stop.
	restoreRound = 4
	// extendedRound is the version of a round with a message that needs Rules4, or with a charter for Rules4 or later
	// (round_extra.go).
	extendedRound = 5
	// entropyRound is the version of a round with entropy.
	entropyRound = 6
)

// Limits of one encoded round.
const (
	// MaxRoundBytes bounds the encoded round; a round always has room for one message of the largest kind.
	MaxRoundBytes = MaxModuleBytes + MaxArgBytes + (1 << 20)
	// MaxRoundMessages bounds the number of messages of a round.
	MaxRoundMessages = 65536
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	encMode    = mustEncMode()
	decMode    = mustDecMode()
)

func mustEncMode() cbor.EncMode {
	mode, err := cbor.CoreDetEncOptions().EncMode()
	if err != nil {
		panic(err)
	}
	return mode
}

func mustDecMode() cbor.DecMode {
	mode, err := cbor.DecOptions{
		DupMapKey:         cbor.DupMapKeyEnforcedAPF,
		IndefLength:       cbor.IndefLengthForbidden,
		TagsMd:            cbor.TagsForbidden,
		MaxNestedLevels:   16,
		MaxArrayElements:  1 << 20,
		MaxMapPairs:       16,
		ExtraReturnErrors: cbor.ExtraDecErrorUnknownField,
	}.DecMode()
	if err != nil {
		panic(err)
	}
	return mode
}

// Encode returns the bytes of the log entry.
func (r *Round) Encode() ([]byte, error) {
	version := r.version()
	body, err := encMode.Marshal(r.payload(version))
	if err != nil {
		return nil, fmt.Errorf("encode round: %w", err)
	}

	out := make([]byte, roundHeaderBytes, roundHeaderBytes+entropyPrefixBytes+len(body))
	copy(out, roundMagic)
	out[4] = version
	if r.Entropy != (Entropy{}) {
		out[4] = entropyRound
		out = append(append(out, r.Entropy[:]...), version)
	}
	out = append(out, body...)
	if len(out) > MaxRoundBytes {
		return nil, fmt.Errorf("encode round: %d bytes, at most %d are allowed", len(out), MaxRoundBytes)
	}

	binary.LittleEndian.PutUint32(out[5:], crc32.Checksum(out[roundHeaderBytes:], castagnoli))
	return out, nil
}

// splitRound returns the entropy of an encoded round, the version of its messages, and its CBOR. data must have a whole
// header. The version is entropyRound only if the prefix is invalid.
func splitRound(data []byte) (e Entropy, version byte, body []byte) {
	version, body = data[4], data[roundHeaderBytes:]
	if version != entropyRound || len(body) < entropyPrefixBytes {
		return e, version, body
	}
	if e = Entropy(body); e == (Entropy{}) {
		return e, entropyRound, body
	}
	return e, body[len(e)], body[entropyPrefixBytes:]
}

// version returns the oldest version that can hold the round's messages.
func (r *Round) version() byte {
	version := byte(plainRound)
	for i := range r.Messages {
		version = max(version, r.Messages[i].roundVersion())
	}
	return version
}

// roundVersion returns the oldest version of a round that can hold the message.
func (m *Message) roundVersion() byte {
	if m.Rules() >= extendedRoundRules {
		return extendedRound
	}
	if m.Kind != KindCharter && m.Kind != KindRestore {
		return plainRound
	}
	switch c, err := decodeBootstrap(m.Arg); {
	case err == nil && c.Rules >= extendedRoundRules:
		return extendedRound
	case m.Kind == KindRestore:
		return restoreRound
	}
	return bootstrapRound
}

func knownRound(version byte) bool { return version >= plainRound && version <= entropyRound }

func otherRound(version byte) error {
	known := fmt.Sprintf("versions %d to %d", plainRound, entropyRound)
	return &snapshot.VersionError{What: "the round", Version: uint64(version), Known: known}
}

// RoundVersion returns the format version of an encoded round, and an error if this release cannot read it.
func RoundVersion(data []byte) (version byte, err error) {
	if len(data) < roundHeaderBytes || string(data[:4]) != roundMagic {
		return 0, frozen.Errorf("%w: it does not begin with %q", ErrBadRound, roundMagic)
	}
	if version = data[4]; !knownRound(version) {
		return version, otherRound(version)
	}
	return version, nil
}

// ErrBadRound marks a log entry that is not a valid round: it is corrupt, or was written by another program or release.
// For an unsupported version, the error is also a *snapshot.VersionError.
var ErrBadRound = errors.New("log entry is not a readable round")

// checkRound checks a log entry's header and checksum without decoding the messages. Errors wrap ErrBadRound.
func checkRound(data []byte) error {
	switch {
	case len(data) < roundHeaderBytes:
		return fmt.Errorf("%w: %d bytes, shorter than its header", ErrBadRound, len(data))
	case len(data) > MaxRoundBytes:
		return fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrBadRound, len(data), MaxRoundBytes)
	case string(data[:4]) != roundMagic:
		return frozen.Errorf("%w: begins with %x, not with %q", ErrBadRound, data[:4], roundMagic)
	case !knownRound(data[4]):
		return fmt.Errorf("%w: %w", ErrBadRound, otherRound(data[4]))
	}

	want, got := binary.LittleEndian.Uint32(data[5:]), crc32.Checksum(data[roundHeaderBytes:], castagnoli)
	if want != got {
		return fmt.Errorf("%w: checksum %08x, the header says %08x", ErrBadRound, got, want)
	}
	return nil
}

// DecodeRound reads a log entry. Errors wrap ErrBadRound. The messages do not share memory with data.
func DecodeRound(data []byte) (*Round, error) {
	if err := checkRound(data); err != nil {
		return nil, err
	}

	entropy, version, body := splitRound(data)
	round := new(Round)
	if err := round.decode(version, body); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadRound, err)
	}
	round.Entropy = entropy

	if len(round.Messages) > MaxRoundMessages {
		return nil, fmt.Errorf("%w: %d messages, at most %d are allowed", ErrBadRound, len(round.Messages), MaxRoundMessages)
	}
	// Encode always chooses the oldest version that can hold the messages.
	if version != round.version() {
		return nil, fmt.Errorf("%w: format version %d, its messages are of version %d", ErrBadRound, version, round.version())
	}
	return round, nil
}
