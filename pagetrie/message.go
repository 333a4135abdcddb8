package pagetrie

import "encoding/binary"

// A message is the input of one SHA-256 computation. Each starts with domain and then one of these kind bytes.
// doc.go lists them.
const (
	domain          = "LPT1"
	kindRoot        = 0
	kindBucket      = 1
	kindLeaf        = 2
	kindBranch      = 3
	kindLeafGroup   = 4
	kindBranchGroup = 5
)

// longestMessage is the length of the longest SHA-256 input, that of a full bucket.
const longestMessage = len(domain) + 2 + bucketMax*(8+len(Hash{}))

func appendKind(dst []byte, kind byte) []byte { return append(append(dst, domain...), kind) }

// appendRoot appends the SHA-256 input for the root of a map with the given number of entries, which must not be 0.
// digest is that of the map's top node.
func appendRoot(dst []byte, entries uint64, digest *Hash) []byte {
	return append(binary.BigEndian.AppendUint64(appendKind(dst, kindRoot), entries), digest[:]...)
}

func appendEmptyRoot(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(appendKind(dst, kindRoot), 0)
}

// appendBucket appends the SHA-256 input for a bucket's digest. hashes[i] is the hash of the value of ents[i].
func appendBucket(dst []byte, ents []Entry, hashes []Hash) []byte {
	dst = append(appendKind(dst, kindBucket), byte(len(ents)))
	for i := range ents {
		dst = append(binary.BigEndian.AppendUint64(dst, ents[i].Key), hashes[i][:]...)
	}
	return dst
}

// appendGroup appends the SHA-256 input for the digest of a group of 8 adjacent slots. mask marks the used slots, and
// hashes holds their hashes.
func appendGroup(dst []byte, kind byte, mask bitmap, hashes []Hash) []byte {
	dst = append(appendKind(dst, kind), byte(mask))
	for i := range hashes {
		dst = append(dst, hashes[i][:]...)
	}
	return dst
}

// appendKidGroup is like appendGroup, with the hashes indexed by slot.
func appendKidGroup(dst []byte, mask bitmap, kids *groupHashes) []byte {
	dst = append(appendKind(dst, kindBranchGroup), byte(mask))
	for rest := mask; rest != 0; rest &= rest - 1 {
		dst = append(dst, kids[rest.lowest()&(groupSize-1)][:]...)
	}
	return dst
}

func appendLeaf(dst []byte, base uint64, present bitmap, groups *[groupCount]Hash) []byte {
	return appendGroups(binary.BigEndian.AppendUint64(appendKind(dst, kindLeaf), base), present, groups)
}

func appendBranch(dst []byte, base uint64, shift uint8, starts bitmap, groups *[groupCount]Hash) []byte {
	dst = append(binary.BigEndian.AppendUint64(appendKind(dst, kindBranch), base), shift)
	return appendGroups(dst, starts, groups)
}

// appendGroups appends the last part of the SHA-256 input for a leaf or branch: the bitmap of used slots, and the
// digests of the non-empty groups.
func appendGroups(dst []byte, used bitmap, groups *[groupCount]Hash) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(used))
	for g := range groupCount {
		if used.group(g) != 0 {
			dst = append(dst, groups[g][:]...)
		}
	}
	return dst
}
