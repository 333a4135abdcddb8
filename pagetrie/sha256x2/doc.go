// Package sha256x2 computes several SHA-256 digests (FIPS 180-4) at once: two with the SHA instructions, and up to
// sixteen with vector instructions.
//
//	message a  ──[rounds 0,1]──────────────[rounds 2,3]──────────────▶ digest of a
//	message b  ──────────────[rounds 0,1]──────────────[rounds 2,3]──▶ digest of b
//
// The SHA instructions of amd64 take several cycles from operand to result. Each pair of rounds must wait for the
// result of the previous pair. So a single message leaves the SHA unit idle about half of the time, and a second,
// independent message can use the gaps. The digests are identical to those of crypto/sha256.
//
// On an amd64 CPU without them, [SumSuffixAll] and [SumPaddedAll] give each message one 32-bit lane of a vector: 16
// lanes with AVX-512, and 8 with AVX2. That pays from three messages on.
//
// Everything else is done by crypto/sha256, one message after the other. So is everything on other processors, and with
// the build tag purego. On amd64, no implementation allocates, and all grow a goroutine's stack by the same amount.
//
// Sources: FIPS 180-4, sections 5.1.1 (padding), 5.3.3 (first state) and 6.2; "Intel SHA Extensions", white paper, 2013,
// for how the instructions are chained.
package sha256x2
