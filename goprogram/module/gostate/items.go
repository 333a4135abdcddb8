package gostate

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// item is a field of a record, an element of a list or an entry of a map. This file lists the items of a view in a
// repeatable order, for Show and for texts on one line.
type item struct {
	label string // the name, index or key
	view  view
}

// step returns the text that a path gets for an item: .label in a record, and otherwise [label].
func step(f form, label string) string {
	if f == recordForm {
		return "." + label
	}
	return "[" + label + "]"
}

// items returns at most limit items of w in order, from position from on, and the number of all its items. Its memory
// grows with from and limit, not with that number.
func (fm *formatter) items(w view, from, limit int) (items []item, total int, reason unreadable) {
	reason = catchUnreadable(func() {
		switch w.form {
		case recordForm:
			items, total = fm.fieldItems(w, from, limit)
		case listForm:
			for _, elem := range w.each {
				if total >= from && len(items) < limit {
					items = append(items, item{strconv.Itoa(total), fm.views.view(elem)})
				}
				total++
			}
		case mapForm:
			var first []entry
			first, total = fm.firstEntries(w, from+limit)
			for _, e := range first[min(from, len(first)):] {
				items = append(items, item{e.key, fm.views.view(e.elem)})
			}
		}
	})
	return items, total, reason
}

// fieldItems is items for a record. It leaves out hidden fields, such as locks.
func (fm *formatter) fieldItems(w view, from, limit int) (items []item, total int) {
	for _, f := range fm.inMatchOrder(w.fields) {
		// Entries are matched by the texts of their keys, which must not depend on what an upgrade may lose.
		if fm.views.matching && fm.declared.declarationOf(w, f.name) != "" {
			continue
		}
		v := fm.views.view(f.value)
		if v.form == hiddenForm {
			continue
		}
		if total >= from && len(items) < limit {
			items = append(items, item{fm.matchLabel(f.name), v})
		}
		total++
	}
	return items, total
}

// entry is an entry of a map, with the text of its key.
type entry struct {
	key  string
	elem value
}

// firstEntries returns the n entries of a map that have the lowest keys, in order, and the number of all entries.
func (fm *formatter) firstEntries(w view, n int) (first []entry, total int) {
	// A map may be huge, so at most 2n entries are kept. After the first trim, a key above the n-th cannot be wanted.
	trimmed := false
	trim := func() {
		fm.sortEntries(first)
		first = first[:min(n, len(first))]
	}

	for key, elem := range w.each {
		if total++; n == 0 {
			continue
		}
		text := fm.inline(key, keyLimits)
		if trimmed && compareKeys(text, first[n-1].key) > 0 {
			continue
		}
		if first = append(first, entry{text, elem}); len(first) >= 2*n {
			trim()
			trimmed = true
		}
	}
	trim()
	return first, total
}

// sortEntries sorts by keys. Pointers and NaNs can be different keys with one text; then the elements decide.
func (fm *formatter) sortEntries(entries []entry) {
	fm.mem.spend(uint64(len(entries)))
	slices.SortFunc(entries, func(a, b entry) int {
		if c := compareKeys(a.key, b.key); c != 0 {
			return c
		}
		return strings.Compare(fm.inline(a.elem, changeLimits), fm.inline(b.elem, changeLimits))
	})
}

// compareKeys orders the texts of keys: integers by value, and then all others by their bytes.
func compareKeys(a, b string) int {
	switch integerA, integerB := isInteger(a), isInteger(b); {
	case integerA && !integerB:
		return -1
	case integerB && !integerA:
		return 1
	case !integerA:
		return strings.Compare(a, b)
	}

	switch negativeA, negativeB := a[0] == '-', b[0] == '-'; {
	case negativeA != negativeB:
		return strings.Compare(a[:1], b[:1]) // the minus sign precedes the digits
	case negativeA:
		a, b = b, a
	}

	// The integers have the same sign and no leading zeros, so the longer text has the greater magnitude.
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

func isInteger(text string) bool {
	digits := strings.TrimPrefix(text, "-")
	return digits != "" && !strings.ContainsFunc(digits, func(r rune) bool { return r < '0' || r > '9' })
}
