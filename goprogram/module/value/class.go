package value

import (
	"encoding/binary"
	"math/big"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Class is a group of Candid types whose values the fuzzer can reuse for one another, such as all integer types.
type Class uint8

const (
	None Class = iota
	Integer
	Text
	Blob
	Principal
	Duration
	Time
)

func ClassOf(t *candid.Type) Class {
	switch {
	case t.Kind.IsInteger():
		return Integer
	case t.Kind == candid.Text:
		return Text
	case t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8:
		return Blob
	case t.Kind == candid.Principal || t.Kind == candid.Service:
		return Principal
	case t.Kind == candid.Record:
		return recordClass(t)
	}
	return None
}

// Contents returns the bytes of an encoded text, blob or principal, without their length.
func Contents(c Class, encoded []byte) []byte {
	if c == Principal {
		encoded = encoded[1:]
	}
	_, n := binary.Uvarint(encoded)
	return encoded[n:]
}

// AppendContents is the inverse of contents.
func AppendContents(out []byte, c Class, b []byte) []byte {
	if c == Principal {
		out = append(out, 1)
	}
	return append(binary.AppendUvarint(out, uint64(len(b))), b...)
}

func Power(bits uint) *big.Int { return new(big.Int).Lsh(big.NewInt(1), bits) }

// Decodes reports whether a message is valid Candid.
func Decodes(message []byte) bool {
	_, err := candid.Parts(nil, message)
	return err == nil
}

// EncodePrincipal returns the Candid encoding of a principal.
func EncodePrincipal(p []byte) []byte { return AppendContents(nil, Principal, p) }
