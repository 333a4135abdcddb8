package sha256x2

import (
	"crypto/sha256"
	"encoding/binary"
)

// PaddedLen returns the padded length of a message of n bytes: the smallest multiple of 64 that is at least n+9.
func PaddedLen(n int) int { return (n + padding + blockSize - 1) &^ (blockSize - 1) }

// Pad appends SHA-256 padding to a message. If the slice has capacity for [PaddedLen] bytes, it pads in place.
func Pad(message []byte) []byte {
	n := len(message)
	size := PaddedLen(n)
	if cap(message) < size {
		message = append(make([]byte, 0, size), message...)
	}
	message = message[:size]
	clear(message[n:])
	message[n] = 0x80
	binary.BigEndian.PutUint64(message[size-8:], uint64(n)*8)
	return message
}

// SumPadded2 stores in x and y the digests of a and b, which [Pad] has padded. It copies nothing, so it is faster than
// [Sum2] for short messages.
func SumPadded2(x, y *[Size]byte, a, b []byte) {
	reserve()
	sumPadded2(x, y, a, b)
}

// sumPadded2 is SumPadded2 for callers that have called reserve.
func sumPadded2(x, y *[Size]byte, a, b []byte) {
	if !accelerated {
		*x, *y = sha256.Sum256(unpadded(a)), sha256.Sum256(unpadded(b))
		return
	}
	s, t := start, start
	compress(&s, &t, a, b)
	*x, *y = digest(&s), digest(&t)
}

// SumPadded is SumPadded2 for one message.
func SumPadded(x *[Size]byte, a []byte) {
	reserve()
	sumPadded1(x, a)
}

// sumPadded1 is SumPadded for callers that have called reserve.
func sumPadded1(x *[Size]byte, a []byte) {
	if !accelerated {
		*x = sha256.Sum256(unpadded(a))
		return
	}
	s := start
	blocks1(&s, &a[0], len(a)/blockSize)
	*x = digest(&s)
}

// unpadded is the inverse of Pad.
func unpadded(padded []byte) []byte {
	return padded[:binary.BigEndian.Uint64(padded[len(padded)-8:])/8]
}
