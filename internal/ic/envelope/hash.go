package envelope

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// Hash is the representation-independent hash of a value.
type Hash = [sha256.Size]byte

// Field is the hash of a field's name, followed by the hash of its value.
type Field [2 * sha256.Size]byte

// Value returns the field whose value has the given hash, such as that of a nested map.
func Value(name string, value Hash) (f Field) {
	key := sha256.Sum256([]byte(name))
	copy(f[copy(f[:], key[:]):], value[:])
	return f
}

// Bytes returns a field that holds a blob or a text.
func Bytes[T ~string | ~[]byte](name string, value T) Field {
	return Value(name, sha256.Sum256([]byte(value)))
}

// Nat returns a field that holds a natural number.
func Nat(name string, n uint64) Field { return Bytes(name, binary.AppendUvarint(nil, n)) }

// HashMap returns the hash of a map. It reorders fields.
func HashMap(fields ...Field) Hash {
	slices.SortFunc(fields, func(a, b Field) int { return bytes.Compare(a[:], b[:]) })
	text := make([]byte, 0, 8*len(Field{}))
	for i := range fields {
		text = append(text, fields[i][:]...)
	}
	return sha256.Sum256(text)
}

func hashList[T any](items []T, hash func(T) Hash) Hash {
	text := make([]byte, 0, len(items)*sha256.Size)
	for _, item := range items {
		h := hash(item)
		text = append(text, h[:]...)
	}
	return sha256.Sum256(text)
}

func hashBlobs(blobs []Blob) Hash {
	return hashList(blobs, func(b Blob) Hash { return sha256.Sum256(b) })
}

// ID returns the request ID.
func (c *Content) ID() Hash {
	fields := append(make([]Field, 0, 8),
		Bytes("request_type", c.Type), Bytes("sender", c.Sender), Nat("ingress_expiry", c.Expiry))
	if c.Nonce != nil {
		fields = append(fields, Bytes("nonce", c.Nonce))
	}
	if c.Type == ReadState {
		return HashMap(append(fields, Value("paths", hashList(c.Paths, hashBlobs)))...)
	}
	return HashMap(append(fields,
		Bytes("canister_id", c.Canister), Bytes("method_name", c.Method), Bytes("arg", c.Arg))...)
}

func (d *Delegation) hash() Hash {
	fields := []Field{Bytes("pubkey", d.Key), Nat("expiration", d.Expiration)}
	if d.Targets != nil {
		fields = append(fields, Value("targets", hashBlobs(d.Targets)))
	}
	if d.Permissions != nil {
		fields = append(fields, Bytes("permissions", *d.Permissions))
	}
	return HashMap(fields...)
}
