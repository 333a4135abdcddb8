package systemapi

import (
	"encoding/binary"
	"math/big"
	"math/bits"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Cycles is an amount of cycles, an unsigned number of 128 bits.
type Cycles struct {
	_ struct{} `cbor:",toarray"`

	Hi, Lo uint64
}

// CyclesOf converts n to Cycles. It returns false if n is negative or needs more than 128 bits.
func CyclesOf(n *big.Int) (Cycles, bool) {
	if n.Sign() < 0 || n.BitLen() > 128 {
		return Cycles{}, false
	}
	b := n.FillBytes(make([]byte, 16))
	return Cycles{Hi: binary.BigEndian.Uint64(b), Lo: binary.BigEndian.Uint64(b[8:])}, true
}

// IsZero reports whether c is 0.
func (c Cycles) IsZero() bool { return c.Hi|c.Lo == 0 }

// Less reports whether c is less than d.
func (c Cycles) Less(d Cycles) bool { return c.Hi < d.Hi || c.Hi == d.Hi && c.Lo < d.Lo }

// Min returns the smaller of c and d.
func (c Cycles) Min(d Cycles) Cycles {
	if d.Less(c) {
		return d
	}
	return c
}

// Add returns c+d modulo 2^128.
func (c Cycles) Add(d Cycles) Cycles {
	lo, carry := bits.Add64(c.Lo, d.Lo, 0)
	return Cycles{Hi: c.Hi + d.Hi + carry, Lo: lo}
}

// Sub returns c-d modulo 2^128.
func (c Cycles) Sub(d Cycles) Cycles {
	lo, borrow := bits.Sub64(c.Lo, d.Lo, 0)
	return Cycles{Hi: c.Hi - d.Hi - borrow, Lo: lo}
}

// Big returns c as a new big integer.
func (c Cycles) Big() *big.Int {
	return new(big.Int).SetBytes(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, c.Hi), c.Lo))
}

// String returns c in decimal.
func (c Cycles) String() string { return c.Big().String() }

// MarshalText returns c in decimal.
func (c Cycles) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText parses the output of MarshalText.
func (c *Cycles) UnmarshalText(text []byte) error {
	n, ok := new(big.Int).SetString(string(text), 10)
	if ok {
		*c, ok = CyclesOf(n)
	}
	if !ok {
		return frozen.Errorf("invalid amount of cycles %q: want a decimal number below 2^128", text)
	}
	return nil
}
