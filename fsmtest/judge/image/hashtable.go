package image

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// appendHashEntries appends the entries in m, which is the buckets of a hash table or a part of them, without their
// links and hashes. The bucket of an entry depends on a random seed, so the caller compares the entries as an unordered
// list. seen has the images that were visited.
//
// A struct that has a collection and no string is taken for a bucket, and its numbers are dropped. If they are data, a
// difference in them is missed. The tombstones of open addressing count as entries, which may cause a false violation.
func (n *normalizer) appendHashEntries(entries []Part, m *Image, seen map[*Image]bool) []Part {
	if m = resolve(m); m.Zero || seen[m] {
		return entries
	}

	// A leaf, a value in an interface, or a record from a custom reader is an entry as a whole.
	if m.Form <= Quoted || m.typ != "" || (m.Form == Record && m.info == nil) {
		return append(entries, Part{Image: n.rewrite(m)})
	}
	seen[m] = true

	isCollection := func(p Part) bool { return resolve(p.Image).Form == List || resolve(p.Image).Form == Table }
	isText := func(p Part) bool { return p.Form == Quoted }
	isBucket := slices.ContainsFunc(m.Parts, isCollection) && !slices.ContainsFunc(m.Parts, isText)

	// The entries of a Go map count directly. Lists, a bucket's collections and links to the next node lead to more
	// entries. The remaining fields of a struct that is no bucket form one entry.
	var entry []Part
	for i, p := range m.Parts {
		switch {
		case m.Form == Table:
			key := NewLeaf(Leaf, p.Name, false)
			entries = append(entries, Part{Image: n.collection(&Image{Form: Record}, pair(key, p.Image).Parts)})
		case m.Form == List, isBucket && isCollection(p), m.info.fields[i].isLink:
			entries = n.appendHashEntries(entries, p.Image, seen)
		case !isBucket && !(p.is(scalar) && library.HashName.MatchString(p.Name[1:])):
			entry = append(entry, p)
		}
	}
	if entry != nil {
		entries = append(entries, Part{Image: n.collection(m, entry)})
	}
	return entries
}
