package image

import "slices"

// A skip list chooses the height of each node at random, so correct machines with the same elements have different
// links. A node's "tower" is its list of links, one for each level. The lowest links visit all elements in order, so
// this file reduces each tower to its lowest link.

// towerOwner returns the struct with a tower that m is, or leads to within depth fields. It returns nil if there is
// none.
func towerOwner(m *Image, depth int) *Image {
	m = resolve(m)
	if m.info.find(towerRole) >= 0 {
		return m
	}
	for i := 0; m.Form == Record && depth > 0 && i < len(m.Parts); i++ {
		if holder := towerOwner(m.Parts[i].Image, depth-1); holder != nil {
			return holder
		}
	}
	return nil
}

// linksOf returns the links in the tower of a struct that towerOwner has returned.
func linksOf(holder *Image) []Part {
	return resolve(holder.Parts[holder.info.find(towerRole)].Image).Parts
}

// linkDepth bounds the fields between a link and the next tower. A link may be a struct, and a node may embed a tower.
const linkDepth = 2

// lowestLink returns the first link of the tower in the struct m. It returns the tower itself if a higher link leads to
// a node that the chain of lowest links does not reach. The struct is then no skip list, but perhaps a trie or a graph.
func (n *normalizer) lowestLink(m, tower *Image) *Image {
	if len(tower.Parts) == 0 && !tower.Unread {
		return nilImage
	}

	// ahead has the targets of the links that the walk along the lowest level has not met yet.
	ahead := map[*Image]bool{}
	for level, link := range tower.Parts {
		holder := towerOwner(link.Image, linkDepth)
		if !mayBeLink(m, resolve(link.Image), holder, level) {
			return tower
		}
		ahead[holder] = true
	}
	delete(ahead, nil)

	seen := map[*Image]bool{nil: true}
	for links := tower.Parts; len(ahead) > 0 && len(links) > 0; {
		next := towerOwner(links[0].Image, linkDepth)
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
		n.noteLayout("the levels of a skip list")
	}
	return tower.Parts[0].Image
}

// mayBeLink reports whether link, the element at a level of the tower in m, may be a skip list's link. holder is the
// node that it leads to, or nil.
//
// A link to no node may hold only numbers besides its nil pointer, such as a span. Any other link must lead to a node
// that is tall enough. A list of structs that point back to m, such as the lanes of a road, is no tower.
func mayBeLink(m, link, holder *Image, level int) bool {
	if holder == nil {
		isEnd := func(p Part) bool { return isNil(p.Image) }
		isData := func(p Part) bool { return !p.Zero && !p.is(scalar) }
		return isNil(link) || slices.ContainsFunc(link.Parts, isEnd) && !slices.ContainsFunc(link.Parts, isData)
	}
	height := len(linksOf(holder)) // a sentinel at the end may have no links
	return (height > level || height == 0) && (holder != m || link == m)
}

// levelFormulas returns the formulas (derived.go) that give a part of m, which may be the level of a skip list or of
// its node. The level may be the number of links, or the number of links in use, and may count from 0 or from 1.
func levelFormulas(m *Image, part int) formulas {
	holder := towerOwner(m, 1)
	if holder == nil {
		return 0
	}

	// used is the number of links up to the highest that leads to a node.
	links := linksOf(holder)
	used := len(links)
	for used > 0 && towerOwner(links[used-1].Image, linkDepth) == nil {
		used--
	}

	// If the tower is an array, a node may be taller than its used links: its highest links are nil if no later node is
	// as tall. So a greater height is accepted if no node along the highest used link is taller than used.
	level, top := integer(m.Parts[part].Image), max(used, 1)
	isHeight := func(base int) bool {
		height := level + base
		if height <= top || holder != m || height > len(links) {
			return height == top
		}

		seen := map[*Image]bool{nil: true}
		next := func(node *Image) *Image { return linkedNode(m, partAt(linksOf(node), top-1)) }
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
