package gostate

import (
	"cmp"
	"hash/fnv"
	"reflect"
	"slices"
)

// This file decides which map entries and list elements of two states correspond. Addresses differ between states, so
// items are matched by the hashes of their texts. Matched items are always compared in full, so a poor match can make a
// difference look larger, but never hides one.

// matcher collects the items of one state's lists and maps, and hashes their texts, so that a comparison can pair
// them with the other state's.
type matcher struct {
	mem    *reader
	format *formatter
}

// collected has the items of a list or map, in 16 bytes each. In a list, keyType is nil.
type collected struct {
	keyType, elemType *goType
	items             []collectedItem
}

type collectedItem struct {
	// hash is the hash of an entry's key, or of the beginning of an element's text. It is 0 until it is computed.
	hash uint64
	// key and elem are addresses.
	key, elem uint32
}

func (c collected) key(i int) value  { return value{c.keyType, uint64(c.items[i].key)} }
func (c collected) elem(i int) value { return value{c.elemType, uint64(c.items[i].elem)} }

// part returns the items from first up to end. The result shares its hashes with c.
func (c collected) part(first, end int) collected {
	c.items = c.items[first:end]
	return c
}

// from is like part for all items from first on.
func (c collected) from(first int) collected { return c.part(first, len(c.items)) }

// elementLimits bound the part of an element by which it is recognized.
var elementLimits = inlineLimits{values: 32, items: 4, bytes: 64}

// tieLimits bound the part of an entry that tells it from others with the same key text.
var tieLimits = inlineLimits{values: 4096, items: 4096, bytes: 64}

// matchText returns the text by which an item is matched: its value on one line, without the fields that an upgrade may
// lose.
func (fm *formatter) matchText(v value, limits inlineLimits) string {
	outer := fm.views.matching
	fm.views.matching = true
	defer func() { fm.views.matching = outer }()
	return fm.inline(v, limits)
}

func hashOf(text string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(text))
	return h.Sum64()
}

// collect returns the items of w. They have no hashes yet.
func (m *matcher) collect(w view) (c collected) {
	for key, elem := range w.each {
		// In a valid memory, each item has bytes of its own.
		m.mem.check(max(key.at, elem.at), 0, 0)
		if uint64(len(c.items)) > m.mem.size() {
			fail("it has more items than the memory has bytes")
		}
		m.mem.spend(pageSteps)

		c.keyType, c.elemType = key.t, elem.t
		c.items = append(c.items, collectedItem{key: uint32(key.at), elem: uint32(elem.at)})
	}
	return c
}

// sortByKeys sorts a map's entries by the hashes of their keys.
func (m *matcher) sortByKeys(c collected) {
	for i := range c.items {
		c.items[i].hash = hashOf(m.format.matchText(c.key(i), keyLimits))
	}
	slices.SortFunc(c.items, func(x, y collectedItem) int { return cmp.Compare(x.hash, y.hash) })
}

// elementHash returns the hash of a list's element, which it computes on first use.
func (m *matcher) elementHash(c collected, i int) uint64 {
	if c.items[i].hash == 0 {
		c.items[i].hash = hashOf(m.format.matchText(c.elem(i), elementLimits))
	}
	return c.items[i].hash
}

// compareMaps compares two maps by a merge join on the hashes of their keys.
func (c *comparison) compareMaps(before, after view) {
	a, b := c.a.matcher.collect(before), c.b.matcher.collect(after)
	c.dropIdentical(&a, &b)
	c.a.matcher.sortByKeys(a)
	c.b.matcher.sortByKeys(b)

	// The changes are found in the order of hashes, so Options.Values leaves an arbitrary but repeatable choice of
	// them.
	first := len(c.changes.List)
	var groups []changedEntry
	for i, j := 0, 0; i < len(a.items) || j < len(b.items); {
		hash := ^uint64(0)
		if i < len(a.items) {
			hash = a.items[i].hash
		}
		if j < len(b.items) {
			hash = min(hash, b.items[j].hash)
		}
		left, right := c.a.matcher.takeEntries(&a, &i, hash), c.b.matcher.takeEntries(&b, &j, hash)

		for len(left) > 0 || len(right) > 0 {
			start := len(c.changes.List)
			var key string
			key, left, right = c.compareFirstEntries(left, right)
			if end := len(c.changes.List); end > start {
				groups = append(groups, changedEntry{key, slices.Clone(c.changes.List[start:end])})
			}
		}
	}

	// The listed changes are then put into the order of their keys, for the reader.
	slices.SortStableFunc(groups, func(x, y changedEntry) int { return compareKeys(x.key, y.key) })
	c.changes.List = c.changes.List[:first]
	for _, g := range groups {
		c.changes.List = append(c.changes.List, g.changes...)
	}
}

// changedEntry has the changes below one key.
type changedEntry struct {
	key     string
	changes []Change
}

// keyedEntry is an entry together with its key's variable.
type keyedEntry struct {
	entry
	keyValue value
	// keyHash and elemHash are 0, unless other entries have the same hash of their keys. They then cover more of the
	// key and the element, up to tieLimits.
	keyHash, elemHash uint64
	// ambiguous is set if another entry has the same key text, keyHash and elemHash.
	ambiguous bool
}

// takeEntries returns the entries from *next on that have the given hash, and advances *next. There is more than one if
// hashes collide, if the keys are long, or if they are pointers to equal values.
func (m *matcher) takeEntries(c *collected, next *int, hash uint64) (entries []keyedEntry) {
	for ; *next < len(c.items) && c.items[*next].hash == hash; *next++ {
		key := c.key(*next)
		text := m.format.matchText(key, keyLimits)
		entries = append(entries, keyedEntry{entry: entry{text, c.elem(*next)}, keyValue: key})
	}
	if len(entries) < 2 {
		return entries
	}

	// Longer texts break the ties, so that both states have these entries in the same order.
	for i := range entries {
		e := &entries[i]
		e.keyHash = hashOf(m.format.matchText(e.keyValue, tieLimits))
		e.elemHash = hashOf(m.format.matchText(e.elem, tieLimits))
	}
	order := func(x, y keyedEntry) int {
		return cmp.Or(cmp.Compare(x.key, y.key), cmp.Compare(x.keyHash, y.keyHash), cmp.Compare(x.elemHash, y.elemHash))
	}
	slices.SortFunc(entries, order)
	for i := 1; i < len(entries); i++ {
		if order(entries[i-1], entries[i]) == 0 {
			entries[i-1].ambiguous, entries[i].ambiguous = true, true
		}
	}
	return entries
}

// compareFirstEntries takes the entry with the lowest key from two sorted lists. It compares the two entries if both
// lists have that key, and otherwise reports a removal or an addition. It returns the key and the remaining entries.
func (c *comparison) compareFirstEntries(left, right []keyedEntry) (key string, _, _ []keyedEntry) {
	var order int
	switch {
	case len(right) == 0:
		order = -1
	case len(left) == 0:
		order = 1
	case left[0].keyHash != 0 && right[0].keyHash != 0:
		order = cmp.Or(cmp.Compare(left[0].key, right[0].key), cmp.Compare(left[0].keyHash, right[0].keyHash))
	default:
		order = cmp.Compare(left[0].key, right[0].key)
	}

	switch {
	case order < 0:
		c.compareItems(pathStep{format: &c.a.format, key: left[0].keyValue}, left[0].elem, value{})
		return left[0].key, left[1:], right
	case order > 0:
		c.compareItems(pathStep{format: &c.b.format, key: right[0].keyValue}, value{}, right[0].elem)
		return right[0].key, left, right[1:]
	}
	c.compareEntries(left[0], right[0])
	return right[0].key, left[1:], right[1:]
}

// compareEntries compares two entries whose keys have the same text.
func (c *comparison) compareEntries(before, after keyedEntry) {
	outer, depth := c.scope, len(c.path)
	defer func() { c.scope, c.path = outer, c.path[:depth] }()
	if before.ambiguous && after.ambiguous {
		c.markOpaque("which of its equal keys is which")
		c.scope.ignoresSharing, c.scope.ambiguous = true, true
	}

	step := pathStep{format: &c.b.format, key: after.keyValue}
	c.compareItems(step, before.elem, after.elem)

	// Composite keys are compared too: their texts may be cut short, and do not show which objects their pointers
	// share.
	if kind := after.keyValue.t.kind; kind != reflect.String && scalarSizes[kind] == 0 {
		c.path = append(c.path, step)
		c.compareItems(pathStep{name: keyStep}, before.keyValue, after.keyValue)
	}
}

// keyStep stands for the key of an entry in a path.
const keyStep = "(key)"

// lookahead is how far compareLists searches for the end of a run of changed elements, on each side.
const lookahead = 256

// compareLists compares two lists like a line diff, so that an insertion is one change. It goes through both in step,
// and where their elements differ, it skips to the nearest matching pair.
func (c *comparison) compareLists(before, after view) {
	a, b := c.a.matcher.collect(before), c.b.matcher.collect(after)
	compareElements := func(i, j int) {
		step := pathStep{index: j}
		// A program may point to the element of a linked list, so the elements take part in the check of sharing.
		if before.linked && after.linked {
			c.path = append(c.path, step)
			c.pair(extentOf(a.elemType, a.elem(i).at, 1), extentOf(b.elemType, b.elem(j).at, 1))
			c.path = c.path[:len(c.path)-1]
		}
		c.compareItems(step, a.elem(i), b.elem(j))
	}

	// An upgrade moves no element, so lists of equal length are compared by position. For twins, that too gives the
	// clearest report.
	isAligned := (c.upgrade || c.twins != nil) && len(a.items) == len(b.items)

	// The common prefix and suffix are found first. A single inserted or removed run is then found even if it is longer
	// than lookahead.
	endA, endB := len(a.items), len(b.items)
	start := 0
	for start < min(endA, endB) && (isAligned || c.headsMatch(a.from(start), b.from(start))) {
		start++
	}
	for endA > start && endB > start && c.headsMatch(a.from(endA-1), b.from(endB-1)) {
		endA--
		endB--
	}

	i, j := 0, 0
	// advance pairs up the next n and m elements. Those that are left over were removed or added.
	advance := func(n, m int) {
		for k := range max(n, m) {
			switch {
			case k >= m:
				c.compareItems(pathStep{index: i + k}, a.elem(i+k), value{})
			case k >= n:
				c.compareItems(pathStep{index: j + k}, value{}, b.elem(j+k))
			default:
				compareElements(i+k, j+k)
			}
		}
		i += n
		j += m
	}

	advance(start, start)
	for i < endA && j < endB {
		n, m := c.nearestMatch(a.part(i, endA), b.part(j, endB))
		if n == 0 && m == 0 {
			n, m = 1, 1
		}
		advance(n, m)
	}
	advance(endA-i, endB-j)
	advance(len(a.items)-endA, len(b.items)-endB)
}

// headsMatch reports whether the first elements of two lists are identical, or have the same hash.
func (c *comparison) headsMatch(a, b collected) bool {
	return c.shortcut.isIdentical(a.elem(0), b.elem(0)) ||
		c.a.matcher.elementHash(a, 0) == c.b.matcher.elementHash(b, 0)
}

// nearestMatch returns the fewest elements to skip in a and in b until their first elements match. If it finds no
// match, it skips as many in both as it has searched.
func (c *comparison) nearestMatch(a, b collected) (n, m int) {
	lenA, lenB := len(a.items), len(b.items)
	if c.headsMatch(a, b) {
		return 0, 0
	}
	// If the lists go on in step, one element has changed, even if its new value also occurs nearby.
	if lenA == lenB && (lenA == 1 || c.headsMatch(a.from(1), b.from(1))) {
		return 1, 1
	}

	// Both lists are searched at the same pace, so the first hash that occurs in both is the nearest match.
	firstInA, firstInB := map[uint64]int{}, map[uint64]int{}
	for k := range min(max(lenA, lenB), lookahead) {
		c.a.mem.spend(pageSteps)
		if k < lenA {
			hash := c.a.matcher.elementHash(a, k)
			if _, seen := firstInA[hash]; !seen {
				firstInA[hash] = k
			}
			if m, found := firstInB[hash]; found {
				return k, m
			}
		}
		if k < lenB {
			hash := c.b.matcher.elementHash(b, k)
			if _, seen := firstInB[hash]; !seen {
				firstInB[hash] = k
			}
			if n, found := firstInA[hash]; found {
				return n, k
			}
		}
	}
	both := min(lenA, lenB, lookahead)
	return both, both
}
