package image

import "fmt"

// Difference is a path at which two images differ.
type Difference struct {
	Path          string // the fields and keys that lead here from the machine
	Kind          string // path with [*] in place of every key and index
	Before, After *Image // nil if the value is absent
}

// Sides returns the two values for a report. Long values are cut around their first difference.
func (d Difference) Sides() (before, after string) {
	if d.Before == nil || d.After == nil {
		return d.Before.String(), d.After.String()
	}
	before, after = d.Before.format(3), d.After.format(3)
	same := 0
	for same < min(len(before), len(after)) && before[same] == after[same] {
		same++
	}
	if before, after = excerpt(before, same), excerpt(after, same); d.Before.typ != d.After.typ {
		before, after = typed(d.Before, before), typed(d.After, after)
	}
	return before, after
}

func typed(m *Image, text string) string {
	if m.typ == "" {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, m.typ)
}

// Below returns the difference at a part of d's values, which have the form f.
func (d Difference) Below(name string, f Form, before, after *Image) Difference {
	d.Path += name
	if f == Record {
		d.Kind += name
	} else {
		d.Kind += "[*]"
	}
	d.Before, d.After = before, after
	return d
}

func isNil(m *Image) bool { return m != nil && m.Form == Leaf && m.Text == "nil" }

const maxDifferences = 200

// Differences lists the deepest paths at which a and b differ, at most maxDifferences.
func Differences(a, b *Image) []Difference {
	c := comparison{alike: map[[2]*Image]bool{}}
	c.compare(Difference{Before: a, After: b})
	return c.list
}

// comparison is a running call of Differences.
type comparison struct {
	list  []Difference
	alike map[[2]*Image]bool
}

func (c *comparison) compare(at Difference) {
	a, b := at.Before, at.After
	if len(c.list) >= maxDifferences || haveOneSum(a, b) {
		return
	}

	// Containers whose elements differ are reported by their fields, since patterns of Options.Ignore name fields.
	if a != nil && b != nil && a.contents != nil && b.contents != nil && c.areAlike(a.contents, b.contents) {
		return
	}
	if !haveOneForm(a, b) || a.Form != Record && (len(a.Parts) == 0 || len(b.Parts) == 0) || reordered(a, b) {
		c.list = append(c.list, at)
		return
	}

	pairParts(a, b, func(name string, before, after *Image) {
		x, y := numberIn(a.contents, name), numberIn(b.contents, name)
		if x == nil || y == nil || !isSameNumber(x, y) {
			c.compare(at.Below(name, a.Form, before, after))
		}
	})
}

// numberIn returns the field of a struct without layout, if it is a number that may follow from its container.
// Otherwise it returns nil.
func numberIn(contents *Image, name string) *Image {
	for i := 0; contents != nil && contents.Form == Record && i < len(contents.Parts); i++ {
		if p := contents.Parts[i]; p.Name == name && p.is(candidate) {
			return p.Image
		}
	}
	return nil
}

// areAlike reports whether a and b differ at most in numbers that follow from their containers.
func (c *comparison) areAlike(a, b *Image) bool {
	if !haveOneForm(a, b) {
		return haveOneSum(a, b) || a != nil && b != nil && isSameNumber(a, b)
	}

	alike, known := c.alike[[2]*Image{a, b}]
	if !known {
		alike = true
		pairParts(a, b, func(_ string, before, after *Image) { alike = alike && c.areAlike(before, after) })
		c.alike[[2]*Image{a, b}] = alike
	}
	return alike
}

// isSameNumber reports whether two numbers follow from their containers by one formula, or are equal although one
// number does.
func isSameNumber(a, b *Image) bool {
	return a.formulas|b.formulas != 0 && (a.formulas&b.formulas != 0 || a.Text == b.Text)
}

func haveOneSum(a, b *Image) bool { return a == b || a != nil && b != nil && a.Sum == b.Sum }

// haveOneForm reports whether a and b have parts that correspond.
func haveOneForm(a, b *Image) bool {
	return a != nil && b != nil && a.Form == b.Form && a.Form > Quoted && a.typ == b.typ
}

// pairParts calls visit for the parts of a and b that have one name or position, unless they have one sum. A part that
// one side lacks is nil.
func pairParts(a, b *Image, visit func(name string, before, after *Image)) {
	if a.Form == List {
		for i := range max(len(a.Parts), len(b.Parts)) {
			if before, after := partAt(a.Parts, i), partAt(b.Parts, i); !haveOneSum(before, after) {
				visit(indexName(i), before, after)
			}
		}
		return
	}

	right := make(map[string]*Image, len(b.Parts))
	for _, p := range b.Parts {
		right[p.Name] = p.Image
	}
	for _, p := range a.Parts {
		if after := right[p.Name]; !haveOneSum(p.Image, after) {
			visit(p.Name, p.Image, after)
		}
		delete(right, p.Name)
	}
	for _, p := range b.Parts {
		if right[p.Name] != nil {
			visit(p.Name, nil, p.Image)
		}
	}
}

func indexName(i int) string { return fmt.Sprintf("[%d]", i) }

func partAt(parts []Part, i int) *Image {
	if i >= len(parts) {
		return nil
	}
	return parts[i].Image
}

// reordered reports whether a and b are lists with the same elements, in any order.
func reordered(a, b *Image) bool {
	if a.Form != List || len(a.Parts) != len(b.Parts) {
		return false
	}
	var sum uint64
	for i := range a.Parts {
		sum += Mix(a.Parts[i].Sum, 1) - Mix(b.Parts[i].Sum, 1)
	}
	return sum == 0
}
