package fuzzer

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// earlier picks a value of class c from an earlier argument or reply or from v.learned, and returns it in Candid's
// encoding, with its kind. It returns nil if it finds none.
func (v *Generator) earlier(c class) ([]byte, candid.Kind) {
	for range 4 {
		var message []byte
		switch recent := v.env.Messages(); {
		case len(v.learned) > 0 && (recent == nil || v.withProbability(15)):
			message = pick(v, v.learned)
		case recent != nil:
			message = recent.at(v.logUniform(1, min(recent.length, recentMessages)) - 1)
		default:
			return nil, 0
		}
		var err error
		if v.parts, err = candid.Parts(v.parts[:0], message); err != nil {
			return rawValue(c, message)
		}
		v.parts = slices.DeleteFunc(v.parts, func(p candid.Part) bool { return classOf(p.Type) != c })
		if len(v.parts) > 0 {
			p := pick(v, v.parts)
			return message[p.Start:p.End], p.Type.Kind
		}
	}
	return nil, 0
}

// rawValue interprets a message that is not Candid as a value of class c, and returns it in Candid's encoding, with its
// kind. It returns nil if the message does not fit the class.
func rawValue(c class, message []byte) ([]byte, candid.Kind) {
	switch {
	case c == classInteger:
		return message[:min(len(message), 8)], candid.Nat64
	case c == classBlob || c == classText && utf8.Valid(message):
		return appendContents(nil, c, message), candid.Text
	}
	return nil, 0
}

func (v *Generator) integer(k candid.Kind) *big.Int {
	n := new(big.Int)
	switch v.source() {
	case fromEarlier:
		if encoded, kind := v.earlier(classInteger); encoded != nil {
			return v.near(candid.Integer(kind, encoded), 15)
		}
		fallthrough
	case fromSmall:
		n.SetInt64(int64(v.IntN(4) + v.IntN(2)))
	case fromRound:
		if n.SetInt64(int64(v.logUniform(1, 3000))); v.withProbability(50) {
			v.near(n.SetInt64(pick(v, roundNumbers[:])), 25)
		}
	case fromBoundary:
		return v.boundary(k)
	case fromModule:
		return v.constant(k)
	case fromFresh:
		n.SetUint64(v.Uint64() >> pick(v, []int{0, 32, 44, 44}))
	}
	if k.Signed() && v.withProbability(20) {
		n.Neg(n)
	}
	return n
}

// near adds 1 or -1 to n with the given probability in percent, and returns n.
func (v *Generator) near(n *big.Int, percent int) *big.Int {
	if v.withProbability(percent) {
		n.Add(n, big.NewInt(int64(2*v.IntN(2)-1)))
	}
	return n
}

func (v *Generator) boundary(k candid.Kind) *big.Int {
	bits := pick(v, boundaries[:])
	if own := uint(k.Bits()); own > 0 && (bits > own || v.withProbability(60)) {
		bits = own - uint(v.IntN(2))
	}
	n := power(bits)
	n.Sub(n, big.NewInt(pick(v, []int64{0, 1, 1, 1, 2, 3, -1})))
	if k == candid.Int && v.withProbability(30) {
		n.Neg(n)
	}
	return n
}

// constant returns an integer for an argument of kind k. It is either a constant from the canister's module, possibly
// shifted or off by one, or a timestamp near the simulated time.
func (v *Generator) constant(k candid.Kind) *big.Int {
	if own := v.constants[v.canister].SourceIntegers; len(own) > 0 && v.withProbability(ownPercent) {
		return v.near(big.NewInt(pick(v, own)), 20)
	}
	constants := v.constants[v.canister].Integers
	if wide := k.Bits() == 0 || k.Bits() == 64; len(constants) == 0 || wide && v.withProbability(30) {
		t := v.env.Now() + int64(v.IntN(3)-1)*int64(pick(v, waits[:]))
		return big.NewInt(t / pick(v, []int64{1, 1, 1, 1e6, 1e9}))
	}
	c := pick(v, constants)
	if int64(int32(c)) == c && !k.Signed() {
		c = int64(uint32(c))
	}
	// Sometimes shift the constant right, since Motoko stores integers shifted left with a tag in the low bits.
	shift := pick(v, []uint{0, 0, 0, 1, 2, 32})
	if k.Signed() {
		return v.near(big.NewInt(c>>shift), 20)
	}
	return v.near(new(big.Int).SetUint64(uint64(c)>>shift), 20)
}

func (v *Generator) float() float64 {
	if v.source() == fromBoundary {
		return pick(v, []float64{math.NaN(), math.Inf(1), math.Inf(-1), -1, 0.1, 1e-300, 1e300, 1 << 53})
	}
	n, _ := new(big.Float).SetInt(v.integer(candid.Int32)).Float64()
	return n / pick(v, []float64{1, 1, 2, 10})
}

var (
	smallTexts = []string{"a", "b", "c", ""}
	oddTexts   = []string{"", " ", "A", "a ", "\u00e9", "e\u0301", "\U0001F600", "\x00", "\n", "a/b", "a:b", "a,b",
		"../a", "0", "-1"}
)

// bytes generates the contents of a text or a blob.
func (v *Generator) bytes(c class) []byte {
	switch v.source() {
	case fromEarlier:
		if encoded, _ := v.earlier(c); encoded != nil {
			return v.similar(contents(c, encoded))
		}
	case fromRound:
		if v.withProbability(40) {
			return slices.Repeat([]byte{'a'}, v.logUniform(4, 1100))
		}
		// Blobs often have 32 bytes, as subaccounts and hashes do.
		if c == classBlob {
			return append(make([]byte, 31), byte(v.IntN(3)))
		}
		return strconv.AppendInt(nil, int64(v.logUniform(1, 3000)), 10)
	case fromBoundary:
		if v.withProbability(50) {
			return []byte(pick(v, oddTexts))
		}
		return slices.Repeat([]byte{'a'}, 1<<v.logUniform(3, 16)+v.IntN(3)-1)
	case fromModule:
		if own := v.constants[v.canister].SourceStrings; len(own) > 0 && v.withProbability(ownPercent) {
			return []byte(pick(v, own))
		}
		if words := v.constants[v.canister].Words; len(words) > 0 {
			return pick(v, words)
		}
	case fromFresh:
		if c == classText {
			return strconv.AppendUint([]byte("k"), uint64(v.Uint32()), 36)
		}
		return binary.LittleEndian.AppendUint64(nil, v.Uint64())
	}
	return []byte(pick(v, smallTexts))
}

// similar returns b, a text or blob, or sometimes a near copy with different letter case or one extra byte. Careless
// code may treat the two as the same key.
func (v *Generator) similar(b []byte) []byte {
	if v.weights[fromBoundary] == 0 && !v.withProbability(25) {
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
		return slices.Concat(b, []byte{pick(v, []byte(" \n/\x00a"))})
	}
	return b
}

func (v *Generator) principal() []byte {
	switch v.source() {
	case fromEarlier:
		if encoded, _ := v.earlier(classPrincipal); encoded != nil {
			return contents(classPrincipal, encoded)
		}
	case fromRound, fromModule:
		return v.env.AnyCanister()
	case fromBoundary:
		return pick(v, v.env.Users)
	case fromFresh:
		return append(binary.LittleEndian.AppendUint64(nil, v.Uint64()), 2)
	}
	// Prefer a principal that also makes calls, so that the receiver of a transfer, say, acts on it later.
	if len(v.callers) > 0 && v.withProbability(60) {
		return pick(v, v.callers)
	}
	return v.env.Users[v.logUniform(1, 4)-1]
}
