package sha256x2

import "encoding/binary"

// Lanes is the greatest number of messages that [SumSuffixAll] and [SumPaddedAll] hash at once. Callers that collect
// messages should pass a multiple of it.
const Lanes = 16

// laneState is the hash value of Lanes messages. Each row is one vector: the same word of every message.
type laneState [8][Lanes]uint32

// laneStart is the initial hash value in every lane.
var laneStart = func() (s laneState) {
	for word := range s {
		for lane := range Lanes {
			s[word][lane] = start[word]
		}
	}
	return s
}()

// SumSuffixAll sets sums[i] to SumSuffix(messages[i], suffix) for all i. It is fastest for messages of one length that
// is a multiple of 64, such as pages. It panics if sums is shorter than messages, or if len(suffix) > MaxSuffix.
func SumSuffixAll(sums [][Size]byte, messages [][]byte, suffix []byte) {
	if len(suffix) > MaxSuffix {
		panic("sha256x2: suffix too long")
	}
	if len(sums) < len(messages) {
		panic("sha256x2: fewer sums than messages")
	}
	reserve()

	for len(messages) > 0 {
		n := min(len(messages), max(vectorLanes, 2))
		switch {
		case worthVectors(messages[:n]) && uniform(messages[:n]):
			sumSuffixLanes(sums, messages[:n], suffix)
		case n == 1:
			sums[0] = sumSuffix1(messages[0], suffix)
		default:
			n = 2
			sums[0], sums[1] = sumSuffix2(messages[0], messages[1], suffix)
		}
		sums, messages = sums[n:], messages[n:]
	}
}

// SumPaddedAll sets sums[i] to the digest of messages[i], which [Pad] has padded, for all i. It is fastest for messages
// of similar lengths. It panics if sums is shorter than messages.
func SumPaddedAll(sums [][Size]byte, messages [][]byte) {
	if len(sums) < len(messages) {
		panic("sha256x2: fewer sums than messages")
	}
	for _, m := range messages {
		if len(m) == 0 || len(m) != whole(m) {
			panic("sha256x2: message is not padded")
		}
	}
	reserve()

	for len(messages) > 0 {
		n := min(len(messages), max(vectorLanes, 2))
		switch {
		case worthVectors(messages[:n]):
			sumPaddedLanes(sums, messages[:n])
		case n == 1:
			sumPadded1(&sums[0], messages[0])
		default:
			n = 2
			sumPadded2(&sums[0], &sums[1], messages[0], messages[1])
		}
		sums, messages = sums[n:], messages[n:]
	}
}

// worthVectors reports whether the vector kernel is the fastest way to hash the messages. However many lanes are in
// use, it takes about two and a half times as long as crypto/sha256 takes for the longest message.
func worthVectors(messages [][]byte) bool {
	if vectorLanes == 0 {
		return false
	}
	total, longest := 0, 0
	for _, m := range messages {
		total += len(m)
		longest = max(longest, len(m))
	}
	return 2*total > 5*longest && longest <= longestCall
}

// uniform reports whether the messages have one length and consist of whole blocks, so that they share their padding.
func uniform(messages [][]byte) bool {
	for _, m := range messages {
		if len(m) != whole(messages[0]) {
			return false
		}
	}
	return true
}

// sumSuffixLanes hashes at most vectorLanes messages, which must be uniform and not empty.
func sumSuffixLanes(sums [][Size]byte, messages [][]byte, suffix []byte) {
	state, length := laneStart, len(messages[0])

	// The kernel reads from every lane, so spare lanes repeat the last message.
	var at [Lanes]*byte
	for lane := range at {
		at[lane] = &messages[min(lane, len(messages)-1)][0]
	}
	compressLanes(&state, &at, length/blockSize)

	var room [2*blockSize + MaxSuffix]byte
	last := end(&room, nil, suffix, length)
	for lane := range at {
		at[lane] = &last[0]
	}
	compressLanes(&state, &at, len(last)/blockSize)

	for lane := range messages {
		state.store(lane, &sums[lane])
	}
}

// sumPaddedLanes hashes at most vectorLanes padded messages. It stops the kernel wherever a message ends, to take that
// message's digest.
func sumPaddedLanes(sums [][Size]byte, messages [][]byte) {
	state, longest := laneStart, messages[0]
	for _, m := range messages {
		if len(m) > len(longest) {
			longest = m
		}
	}

	var at [Lanes]*byte
	for done := 0; done < len(longest); {
		// The kernel reads from every lane, so spare and finished lanes repeat the longest message.
		for lane := range at {
			at[lane] = &longest[done]
		}
		stop := len(longest)
		for lane, m := range messages {
			if len(m) > done {
				at[lane] = &m[done]
				stop = min(stop, len(m))
			}
		}
		compressLanes(&state, &at, (stop-done)/blockSize)

		for lane, m := range messages {
			if len(m) == stop {
				state.store(lane, &sums[lane])
			}
		}
		done = stop
	}
}

// compressLanes runs the compression function over n > 0 blocks in each of the first vectorLanes lanes.
func compressLanes(s *laneState, messages *[Lanes]*byte, n int) {
	if vectorLanes == Lanes {
		blocks16(s, messages, n)
	} else {
		blocks8(s, messages, n)
	}
}

// store writes the digest of one lane to sum.
func (s *laneState) store(lane int, sum *[Size]byte) {
	for word := range s {
		binary.BigEndian.PutUint32(sum[4*word:], s[word][lane])
	}
}
