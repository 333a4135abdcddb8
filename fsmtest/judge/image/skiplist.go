package image

import "slices"

// holderOf returns the struct with a tower that m is, or leads to within depth fields. It returns nil if there is none.
func holderOf(m *Image, depth int) *Image {
	m = resolve(m)
	if m.how.find(towerRole) >= 0 {
		return m
	}
	for i := 0; m.Form == Record && depth > 0 && i < len(m.Parts); i++ {
		if holder := holderOf(m.Parts[i].Image, depth-1); holder != nil {
			return holder
		}
	}
	return nil
}

// linksOf returns the tower of a result of holderOf.
func linksOf(holder *Image) []Part {
	return resolve(holder.Parts[holder.how.find(towerRole)].Image).Parts
}

// linkDepth bounds the fields between a link and the next tower. A link may be a struct, and a node may embed a tower.
const linkDepth = 2

// lowestLink returns the first link of the tower in the struct m. It returns the tower itself if another link leads to
// a node that the first does not, as in a trie or a graph.
func (n *normalizer) lowestLink(m, tower *Image) *Image {
	if len(tower.Parts) == 0 && !tower.Unread {
		return nilImage
	}
	ahead := map[*Image]bool{}
	for level, link := range tower.Parts {
		holder := holderOf(link.Image, linkDepth)
		if !mayBeLink(m, resolve(link.Image), holder, level) {
			return tower
		}
		ahead[holder] = true
	}
	delete(ahead, nil)

	seen := map[*Image]bool{nil: true}
	for links := tower.Parts; len(ahead) > 0 && len(links) > 0; {
		next := holderOf(links[0].Image, linkDepth)
		if seen[next] {
			break
		}
		seen[next] = true
		n.step()
		delete(ahead, next)
		links = linksOf(next)
	}
	if len(ahead) > 0 || tower.Unread {
		return tower
	}

	if len(tower.Parts) > 1 {
		n.note("the levels of a skip list")
	}
	return tower.Parts[0].Image
}

// mayBeLink reports whether an element of the tower in m, which leads to holder, may be the link of a level. A road's
// lanes that point back to it are none, nor are elements with other data than a link's span.
func mayBeLink(m, link, holder *Image, level int) bool {
	if holder == nil {
		isEnd := func(p Part) bool { return isNil(p.Image) }
		isData := func(p Part) bool { return !p.Zero && !p.is(scalar) }
		return isNil(link) || slices.ContainsFunc(link.Parts, isEnd) && !slices.ContainsFunc(link.Parts, isData)
	}
	height := len(linksOf(holder)) // a sentinel at the end may have no links
	return (height > level || height == 0) && (holder != m || link == m)
}

// levelFormulas returns the formulas for a part of m that is the level of a skip list or of its node. It may count from
// 0 or from 1.
func levelFormulas(m *Image, part int) formulas {
	holder := holderOf(m, 1)
	if holder == nil {
		return 0
	}
	links := linksOf(holder)
	used := len(links)
	for used > 0 && holderOf(links[used-1].Image, linkDepth) == nil {
		used--
	}

	// In an array of links, the highest of a node's are nil if no later node is as tall.
	level, top := integer(m.Parts[part].Image), max(used, 1)
	isHeight := func(base int) bool {
		height := level + base
		if height <= top || holder != m || height > len(links) {
			return height == top
		}

		seen := map[*Image]bool{nil: true}
		next := func(node *Image) *Image { return nodeLike(m, partAt(linksOf(node), top-1)) }
		for at := next(m); !seen[at]; at = next(at) {
			seen[at] = true
			if integer(at.Parts[part].Image)+base > used {
				return false
			}
		}
		return true
	}
	return formulasOf(level == len(links), level+1 == len(links), isHeight(0), isHeight(1))
}
