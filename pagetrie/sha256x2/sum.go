package sha256x2

import (
	"crypto/sha256"
	"encoding/binary"
)

// Size is the number of bytes of a digest.
const Size = sha256.Size

const (
	blockSize = sha256.BlockSize
	padding   = 1 + 8 // least padding: the byte 0x80 and the 8-byte length

	// longestCall limits the bytes of one message in one call of a kernel. Assembly cannot be preempted, so a long call
	// would stall the GC.
	longestCall = 64 << 10
)

// MaxSuffix is the greatest length of the suffix of [SumSuffix], [SumSuffix2] and [SumSuffixAll].
const MaxSuffix = 64

// start is the initial hash value of SHA-256 (FIPS 180-4, section 5.3.3).
var start = [8]uint32{
	0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
}

// Accelerated reports whether this CPU has SHA instructions, with which it computes two digests in parallel.
func Accelerated() bool { return accelerated }

// Sum is like crypto/sha256.Sum256, but uses the SHA instructions even if GODEBUG disables them, as in a simulated run.
func Sum(message []byte) [Size]byte { return SumSuffix(message, nil) }

// SumSuffix returns the SHA-256 digest of message followed by suffix, without copying more than the message's last,
// incomplete block. It panics if len(suffix) > MaxSuffix.
func SumSuffix(message, suffix []byte) [Size]byte {
	if len(suffix) > MaxSuffix {
		panic("sha256x2: suffix too long")
	}
	reserve()
	return sumSuffix1(message, suffix)
}

// sumSuffix1 is SumSuffix for callers that have called reserve.
func sumSuffix1(message, suffix []byte) [Size]byte {
	if !accelerated {
		return sumSuffix(message, suffix)
	}
	s, n := start, whole(message)
	var room [2*blockSize + MaxSuffix]byte
	for at := 0; at < n; at += longestCall {
		compress(&s, nil, message[at:min(at+longestCall, n)], nil)
	}
	compress(&s, nil, end(&room, message[n:], suffix, len(message)), nil)
	return digest(&s)
}

// Sum2 returns the SHA-256 digests of a and b. The speedup is greatest if they are of equal length.
func Sum2(a, b []byte) (x, y [Size]byte) { return SumSuffix2(a, b, nil) }

// SumSuffix2 returns the SHA-256 digests of a followed by suffix and of b followed by suffix, without copying more than
// the last, incomplete blocks of a and b.
// It panics if len(suffix) > MaxSuffix.
func SumSuffix2(a, b, suffix []byte) (x, y [Size]byte) {
	if len(suffix) > MaxSuffix {
		panic("sha256x2: suffix too long")
	}
	reserve()
	return sumSuffix2(a, b, suffix)
}

// sumSuffix2 is SumSuffix2 for callers that have called reserve.
func sumSuffix2(a, b, suffix []byte) (x, y [Size]byte) {
	if !accelerated {
		return sumSuffix(a, suffix), sumSuffix(b, suffix)
	}
	s, t := start, start
	m, n := whole(a), whole(b)
	compress(&s, &t, a[:m], b[:n])
	var ends [2][2*blockSize + MaxSuffix]byte
	compress(&s, &t, end(&ends[0], a[m:], suffix, len(a)), end(&ends[1], b[n:], suffix, len(b)))
	return digest(&s), digest(&t)
}

func sumSuffix(message, suffix []byte) (sum [Size]byte) {
	h := sha256.New()
	h.Write(message)
	h.Write(suffix)
	h.Sum(sum[:0])
	return sum
}

// whole returns the number of bytes in complete blocks.
func whole(message []byte) int { return len(message) &^ (blockSize - 1) }

// end returns the final blocks of a SHA-256 input, using room as storage. They consist of rest (the message's bytes
// after its last complete block), suffix and the padding. length is the whole message's length without suffix.
func end(room *[2*blockSize + MaxSuffix]byte, rest, suffix []byte, length int) []byte {
	n := copy(room[:], rest)
	n += copy(room[n:], suffix)
	return pad(room[:n], length+len(suffix))
}

// pad appends the padding for a message of length bytes (FIPS 180-4, section 5.1.1). The spare capacity of last must be
// zero.
func pad(last []byte, length int) []byte {
	n := len(last)
	last = last[:PaddedLen(n)]
	last[n] = 0x80
	binary.BigEndian.PutUint64(last[len(last)-8:], uint64(length)*8)
	return last
}

// compress runs the compression function over two messages of whole blocks, in parallel for their common length.
func compress(s, t *[8]uint32, a, b []byte) {
	m, n := len(a)/blockSize, len(b)/blockSize
	both := min(m, n)
	switch {
	case both > 0 && wide:
		blocks2Wide(s, t, &a[0], &b[0], both)
	case both > 0:
		blocks2(s, t, &a[0], &b[0], both)
	}
	if m > both {
		blocks1(s, &a[both*blockSize], m-both)
	}
	if n > both {
		blocks1(t, &b[both*blockSize], n-both)
	}
}

func digest(s *[8]uint32) (sum [Size]byte) {
	for i, word := range s {
		binary.BigEndian.PutUint32(sum[4*i:], word)
	}
	return sum
}
