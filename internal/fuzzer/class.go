package fuzzer

import (
	"encoding/binary"
	"math/big"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// class is a group of Candid types whose values the fuzzer can reuse for one another, such as all integer types.
type class uint8

const (
	classNone class = iota
	classInteger
	classText
	classBlob
	classPrincipal
	classDuration
	classTime
)

func classOf(t *candid.Type) class {
	switch {
	case t.Kind.IsInteger():
		return classInteger
	case t.Kind == candid.Text:
		return classText
	case t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8:
		return classBlob
	case t.Kind == candid.Principal || t.Kind == candid.Service:
		return classPrincipal
	case t.Kind == candid.Record:
		return recordClass(t)
	}
	return classNone
}

// contents returns the bytes of an encoded text, blob or principal, without their length.
func contents(c class, encoded []byte) []byte {
	if c == classPrincipal {
		encoded = encoded[1:]
	}
	_, n := binary.Uvarint(encoded)
	return encoded[n:]
}

// appendContents is the inverse of contents.
func appendContents(out []byte, c class, b []byte) []byte {
	if c == classPrincipal {
		out = append(out, 1)
	}
	return append(binary.AppendUvarint(out, uint64(len(b))), b...)
}

func power(bits uint) *big.Int { return new(big.Int).Lsh(big.NewInt(1), bits) }

// decodes reports whether a message is valid Candid.
func decodes(message []byte) bool {
	_, err := candid.Parts(nil, message)
	return err == nil
}

// encodePrincipal returns the Candid encoding of a principal.
func encodePrincipal(p []byte) []byte { return appendContents(nil, classPrincipal, p) }
