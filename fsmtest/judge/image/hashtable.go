package image

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// gather appends the entries in the buckets m of a hash table, without their links and hashes.
//
// A struct that has a collection and no text is taken for a bucket, and its numbers are dropped. That errs towards a
// pass. The marks that open addressing leaves for deleted entries count as entries, which errs towards a violation.
func (n *normalizer) gather(entries []Part, m *Image, seen map[*Image]bool) []Part {
	if m = resolve(m); m.Zero || seen[m] {
		return entries
	}
	if m.Form <= Quoted || m.typ != "" || m.Form == Record && m.how == nil {
		return append(entries, Part{Image: n.rewrite(m)})
	}
	seen[m] = true

	isCollection := func(p Part) bool { return resolve(p.Image).Form == List || resolve(p.Image).Form == Table }
	isText := func(p Part) bool { return p.Form == Quoted }
	isBucket := slices.ContainsFunc(m.Parts, isCollection) && !slices.ContainsFunc(m.Parts, isText)
	var entry []Part
	for i, p := range m.Parts {
		switch {
		case m.Form == Table:
			key := NewLeaf(Leaf, p.Name, false)
			entries = append(entries, Part{Image: n.collection(&Image{Form: Record}, pair(key, p.Image).Parts)})
		case m.Form == List, isBucket && isCollection(p), m.how.fields[i].isLink:
			entries = n.gather(entries, p.Image, seen)
		case !isBucket && !(p.is(scalar) && library.HashName.MatchString(p.Name[1:])):
			entry = append(entry, p)
		}
	}
	if entry != nil {
		entries = append(entries, Part{Image: n.collection(m, entry)})
	}
	return entries
}
