package generate

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// This file generates integers, floats, texts, blobs and principals. For each value it first picks a source, such as
// small values, earlier values or the module's constants (see valueSource).

// Earlier picks a value of class c from an earlier argument or reply or from v.learned, and returns it in Candid's
// encoding, with its kind. It returns nil if it finds none.
func (v *Generator) Earlier(c value.Class) ([]byte, candid.Kind) {
	for range 4 {
		var message []byte
		switch recent := v.env.Messages(); {
		case len(v.learned) > 0 && (recent == nil || v.WithProbability(15)):
			message = Pick(v, v.learned)
		case recent != nil:
			message = recent.At(v.LogUniform(1, min(recent.Length, value.RecentMessages)) - 1)
		default:
			return nil, 0
		}
		var err error
		if v.parts, err = candid.Parts(v.parts[:0], message); err != nil {
			return rawValue(c, message)
		}
		v.parts = slices.DeleteFunc(v.parts, func(p candid.Part) bool { return value.ClassOf(p.Type) != c })
		if len(v.parts) > 0 {
			p := Pick(v, v.parts)
			return message[p.Start:p.End], p.Type.Kind
		}
	}
	return nil, 0
}

// rawValue interprets a message that is not Candid as a value of class c, and returns it in Candid's encoding, with its
// kind. It returns nil if the message does not fit the class.
func rawValue(c value.Class, message []byte) ([]byte, candid.Kind) {
	switch {
	case c == value.Integer:
		return message[:min(len(message), 8)], candid.Nat64
	case c == value.Blob || c == value.Text && utf8.Valid(message):
		return value.AppendContents(nil, c, message), candid.Text
	}
	return nil, 0
}

// Integer generates an integer for a value of kind k. The result may be outside the range of k.
func (v *Generator) Integer(k candid.Kind) *big.Int {
	n := new(big.Int)
	switch v.pickSource() {
	case fromEarlier:
		if encoded, kind := v.Earlier(value.Integer); encoded != nil {
			return v.Near(candid.Integer(kind, encoded), 15)
		}
		fallthrough
	case fromSmall:
		n.SetInt64(int64(v.IntN(4) + v.IntN(2)))
	case fromRound:
		if n.SetInt64(int64(v.LogUniform(1, 3000))); v.WithProbability(50) {
			v.Near(n.SetInt64(Pick(v, roundNumbers[:])), 25)
		}
	case fromBoundary:
		return v.boundary(k)
	case fromModule:
		return v.constant(k)
	case fromFresh:
		n.SetUint64(v.Uint64() >> Pick(v, []int{0, 32, 44, 44}))
	}

	if k.Signed() && v.WithProbability(20) {
		n.Neg(n)
	}
	return n
}

// Near adds 1 or -1 to n with the given probability in percent, and returns n.
func (v *Generator) Near(n *big.Int, percent int) *big.Int {
	if v.WithProbability(percent) {
		n.Add(n, big.NewInt(int64(2*v.IntN(2)-1)))
	}
	return n
}

// boundary returns an integer at or near a power of two at which a type overflows. It prefers the limits of k itself.
func (v *Generator) boundary(k candid.Kind) *big.Int {
	bits := Pick(v, boundaries[:])
	if own := uint(k.Bits()); own > 0 && (bits > own || v.WithProbability(60)) {
		bits = own - uint(v.IntN(2))
	}
	n := value.Power(bits)
	n.Sub(n, big.NewInt(Pick(v, []int64{0, 1, 1, 1, 2, 3, -1})))
	if k == candid.Int && v.WithProbability(30) {
		n.Neg(n)
	}
	return n
}

// constant returns an integer for an argument of kind k. It is either a constant from the canister's module, possibly
// shifted or off by one, or a timestamp near the simulated time.
func (v *Generator) constant(k candid.Kind) *big.Int {
	if own := v.constants[v.Canister].SourceIntegers; len(own) > 0 && v.WithProbability(sourcePercent) {
		return v.Near(big.NewInt(Pick(v, own)), 20)
	}

	constants := v.constants[v.Canister].Integers
	if wide := k.Bits() == 0 || k.Bits() == 64; len(constants) == 0 || wide && v.WithProbability(30) {
		t := v.env.Now() + int64(v.IntN(3)-1)*int64(Pick(v, value.Waits[:]))
		return big.NewInt(t / Pick(v, []int64{1, 1, 1, 1e6, 1e9}))
	}

	// A 32-bit constant is stored with its sign extended.
	c := Pick(v, constants)
	if int64(int32(c)) == c && !k.Signed() {
		c = int64(uint32(c))
	}

	// Sometimes shift the constant right, since Motoko stores integers shifted left with a tag in the low bits.
	shift := Pick(v, []uint{0, 0, 0, 1, 2, 32})
	if k.Signed() {
		return v.Near(big.NewInt(c>>shift), 20)
	}
	return v.Near(new(big.Int).SetUint64(uint64(c)>>shift), 20)
}

func (v *Generator) float() float64 {
	if v.pickSource() == fromBoundary {
		return Pick(v, []float64{math.NaN(), math.Inf(1), math.Inf(-1), -1, 0.1, 1e-300, 1e300, 1 << 53})
	}
	n, _ := new(big.Float).SetInt(v.Integer(candid.Int32)).Float64()
	return n / Pick(v, []float64{1, 1, 2, 10})
}

var (
	smallTexts = []string{"a", "b", "c", ""}
	oddTexts   = []string{"", " ", "A", "a ", "\u00e9", "e\u0301", "\U0001F600", "\x00", "\n", "a/b", "a:b", "a,b",
		"../a", "0", "-1"}
)

// bytes generates the contents of a text or a blob.
func (v *Generator) bytes(c value.Class) []byte {
	switch v.pickSource() {
	case fromEarlier:
		if encoded, _ := v.Earlier(c); encoded != nil {
			return v.similar(value.Contents(c, encoded))
		}
	case fromRound:
		if v.WithProbability(40) {
			return slices.Repeat([]byte{'a'}, v.LogUniform(4, 1100))
		}
		// Blobs often have 32 bytes, as subaccounts and hashes do.
		if c == value.Blob {
			return append(make([]byte, 31), byte(v.IntN(3)))
		}
		return strconv.AppendInt(nil, int64(v.LogUniform(1, 3000)), 10)
	case fromBoundary:
		if v.WithProbability(50) {
			return []byte(Pick(v, oddTexts))
		}
		return slices.Repeat([]byte{'a'}, 1<<v.LogUniform(3, 16)+v.IntN(3)-1)
	case fromModule:
		if own := v.constants[v.Canister].SourceStrings; len(own) > 0 && v.WithProbability(sourcePercent) {
			return []byte(Pick(v, own))
		}
		if words := v.constants[v.Canister].Words; len(words) > 0 {
			return Pick(v, words)
		}
	case fromFresh:
		if c == value.Text {
			return strconv.AppendUint([]byte("k"), uint64(v.Uint32()), 36)
		}
		return binary.LittleEndian.AppendUint64(nil, v.Uint64())
	}
	return []byte(Pick(v, smallTexts))
}

// similar returns b, a text or blob, or sometimes a near copy with different letter case or one extra byte. Careless
// code may treat the two as the same key.
func (v *Generator) similar(b []byte) []byte {
	if v.weights[fromBoundary] == 0 && !v.WithProbability(25) {
		return b
	}
	switch v.IntN(16) {
	case 0:
		return bytes.ToUpper(b)
	case 1:
		return bytes.ToLower(b)
	case 2:
		return slices.Concat([]byte{' '}, b)
	case 3:
		return slices.Concat(b, []byte{Pick(v, []byte(" \n/\x00a"))})
	}
	return b
}

// Principal generates the bytes of a principal: mostly a user, and sometimes a canister or a stranger.
func (v *Generator) Principal() []byte {
	switch v.pickSource() {
	case fromEarlier:
		if encoded, _ := v.Earlier(value.Principal); encoded != nil {
			return value.Contents(value.Principal, encoded)
		}
	case fromRound, fromModule:
		return v.env.AnyCanister()
	case fromBoundary:
		return Pick(v, v.env.Users)
	case fromFresh:
		return append(binary.LittleEndian.AppendUint64(nil, v.Uint64()), 2)
	}

	// Prefer a principal that also makes calls, so that the receiver of a transfer, say, acts on it later.
	if len(v.Callers) > 0 && v.WithProbability(60) {
		return Pick(v, v.Callers)
	}
	return v.env.Users[v.LogUniform(1, 4)-1]
}
