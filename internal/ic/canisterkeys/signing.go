package canisterkeys

import (
	"crypto/hkdf"
	"crypto/sha512"
	"fmt"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Algorithm is a signature scheme, named as in the management canister's interface.
type Algorithm string

// The algorithms.
const (
	ECDSA   Algorithm = "secp256k1"
	BIP340  Algorithm = "bip340secp256k1"
	Ed25519 Algorithm = "ed25519"
)

// Secret is the source of all keys of a cluster.
type Secret [32]byte

// Key is an extended private key.
type Key interface {
	// Public returns the public key: 33 bytes in SEC1's compressed form, or 32 as in RFC 8032.
	Public() []byte
	// ChainCode returns the 32 bytes with which anyone can derive the public keys of children.
	ChainCode() []byte
	// Sign returns a signature of 64 bytes. For ECDSA, message must be a hash of 32 bytes.
	Sign(message []byte) []byte

	child(index []byte) Key
}

// Derive returns the key at a path below the master key of an algorithm and a name. The master's chain code is zero.
func (s *Secret) Derive(a Algorithm, name string, path [][]byte) Key {
	seed := expand(s[:], nil, "lockstep/master-key/1 "+string(a)+" "+name, 64)
	var key Key
	switch a {
	case ECDSA, BIP340:
		key = newSecpKey(seed, a == BIP340)
	case Ed25519:
		key = newEdKey(wideScalar(seed), make([]byte, 32))
	default:
		panic(frozen.Sprintf("signing: unknown algorithm %q", a))
	}
	for _, index := range path {
		key = key.child(index)
	}
	return key
}

// expand is HKDF with SHA-512.
func expand(secret, salt []byte, info string, length int) []byte {
	out, err := hkdf.Key(sha512.New, secret, salt, info, length)
	if err != nil {
		panic(fmt.Sprintf("signing: HKDF of %d bytes: %v", length, err))
	}
	return out
}
