package systemapi

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"sync"
)

// certificate returns a data certificate in the Internet Computer's format: CBOR of a hash tree, which holds the
// round's time and the certified data, and of a signature over the tree's root. It is signed with testKey, which is
// public, so it proves nothing. Clients that require the Internet Computer's BLS signature reject it.
func (h *Host) certificate() []byte {
	if h.x.Occasion&hasCertificate == 0 {
		return nil
	}
	path := labeled("canister", labeled(string(h.self()), labeled("certified_data", leaf(h.effects.CertifiedData))))
	tree := fork(path, labeled("time", leaf(binary.AppendUvarint(nil, uint64(h.x.Env.Time)))))
	signature := ed25519.Sign(testKey(), append([]byte("\x0dic-state-root"), tree.hash[:]...))
	out := []byte{0xd9, 0xd9, 0xf7, 0xa2} // "this is CBOR", and a map of two
	out = append(cborBytes(out, cborText, []byte("tree")), tree.cbor...)
	return cborBytes(cborBytes(out, cborText, []byte("signature")), cborBlob, signature)
}

// hasCertificate is the set of occasions that run on a single replica and so need no agreement.
const hasCertificate = InQuery | InCompositeQuery

// testKey is derived from a public seed. It is created lazily, since that takes milliseconds and most processes never
// sign.
var testKey = sync.OnceValue(func() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed([]byte("lockstep test key, proves nothing"[:ed25519.SeedSize]))
})

func (h *Host) certificatePresent([]uint64) (uint64, error) {
	if h.x.Occasion&hasCertificate == 0 {
		return 0, nil
	}
	return 1, nil
}

// hashTree is a tree with its root hash, as "Encoding of certificates" in the specification has both.
type hashTree struct {
	cbor []byte
	hash [sha256.Size]byte
}

func fork(left, right hashTree) hashTree {
	return hashTree{append(append([]byte{0x83, 1}, left.cbor...), right.cbor...), hashed("ic-hashtree-fork", left.hash[:], right.hash[:])}
}

func labeled(label string, t hashTree) hashTree {
	return hashTree{append(cborBytes([]byte{0x83, 2}, cborBlob, []byte(label)), t.cbor...), hashed("ic-hashtree-labeled", []byte(label), t.hash[:])}
}

func leaf(data []byte) hashTree {
	return hashTree{cborBytes([]byte{0x82, 3}, cborBlob, data), hashed("ic-hashtree-leaf", data)}
}

func hashed(domain string, parts ...[]byte) (sum [sha256.Size]byte) {
	text := append([]byte{byte(len(domain))}, domain...)
	for _, p := range parts {
		text = append(text, p...)
	}
	return sha256.Sum256(text)
}

const (
	cborBlob = 0x40
	cborText = 0x60
)

// cborBytes appends fewer than 256 bytes, or a text.
func cborBytes(out []byte, major byte, data []byte) []byte {
	const short = 24
	if len(data) < short {
		out = append(out, major|byte(len(data)))
	} else {
		out = append(out, major|short, byte(len(data)))
	}
	return append(out, data...)
}
