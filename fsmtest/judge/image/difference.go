package image

import (
	"cmp"
	"fmt"
	"strings"
)

// Difference is a path at which two images differ.
type Difference struct {
	// Path has the fields and keys that lead here from the machine, for example .users["ann"].Age.
	Path string
	// Kind is Path with [*] in place of every key and index, for example .users[*].Age.
	Kind string
	// Before and After are the two values. A value that is absent is nil.
	Before, After *Image

	// Field is the innermost struct field of the user's around the difference, or else the innermost of any struct. It
	// is named as in //lockstep:local: "fsm.cache", "cache.Entry.stamp", or "counter" for a package variable. It is ""
	// if there is none, or if it holds a database.
	Field string
	// Declared is the field as a directive with shapes names it: "fsm.cache", "fsm.stats.hits" in a struct without a
	// name, or "fsm.cache/lru.Cache.size" inside a library. It is "" outside of any struct.
	Declared string
	// Scalar is set for a number, a bool or a time in a struct of the user's that lies in no collection.
	Scalar bool
	// Stored is set inside a database.
	Stored bool
	// InLevelDB is set inside goleveldb, whose rows only cause a warning unless a reply or a snapshot shows them.
	InLevelDB bool
	// InBuntDB is set inside BuntDB, which machines also use like a map in memory, for caches and notes.
	InBuntDB bool
	// Keyed is set if the path has a key or an index.
	Keyed bool
	// KindKeyed is like Keyed for Kind, which may omit the steps between nested values of one type.
	KindKeyed bool

	// isOwnField is set if Field is a field of the user's, which a library's field must not replace.
	isOwnField bool
	// inCollection is set if the path leads through anything but standalone structs.
	inCollection bool
	// endsAtStore is set if the last name in Kind is the name of a database, or of a value that leads to a database.
	endsAtStore bool
	// root is the image of the machine, whose fields begin a path.
	root *Image
	// enclosing has the declarations of the fields on the path, each once.
	enclosing []declaration
	// innermost is the declaration of the last field on the path.
	innermost declaration
}

// IsData reports whether d lies in a database other than BuntDB. Such a difference is the machine's data, and cannot be
// excused as a cache or a note, as a difference in memory can.
func (d Difference) IsData() bool { return d.Stored && !d.InBuntDB }

// NamesDatabase reports whether Kind without its keys names all rows of a database, and not one table or column.
func (d Difference) NamesDatabase() bool {
	isRowOfBunt := d.InBuntDB && strings.HasSuffix(strings.TrimSuffix(d.Kind, ".val"), ".keys[*]")
	return d.endsAtStore || isRowOfBunt
}

// Sides returns the two values for a report. Long ones are cut around their first difference.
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
		before, after = withTypeName(d.Before, before), withTypeName(d.After, after)
	}
	return before, after
}

// withTypeName returns the text of m, followed by its dynamic type if it is in an interface.
func withTypeName(m *Image, text string) string {
	if m.typ == "" {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, m.typ)
}

// descend moves d one step down, to the parts before and after of its values, and updates all fields but Path. name is
// the step. If keepName is set, Kind gets that name, and otherwise [*].
func (d *Difference) descend(name string, keepName bool, before, after *Image) {
	outer := cmp.Or(d.Before, d.After)
	if d.Kind == "" {
		d.root = outer
	}
	d.Before, d.After = before, after
	if keepName {
		d.Kind += name
		d.endsAtStore = before.is(holdsStore) || after.is(holdsStore)
	} else {
		d.Kind += "[*]"
		d.endsAtStore = d.endsAtStore || outer.is(holdsStore)
	}

	if outer != nil && outer.Form != Record {
		d.Keyed, d.KindKeyed = true, true
	} else if outer != nil {
		d.enterField(outer, name)
	}

	// These flags hold for all values below the place that sets them.
	d.Stored = d.Stored || outer.is(storeRoot) || before.is(storeRoot) || after.is(storeRoot)
	d.InLevelDB = d.InLevelDB || outer.is(provisional) || before.is(provisional) || after.is(provisional)
	d.InBuntDB = d.InBuntDB || outer.is(resident) || before.is(resident) || after.is(resident)
	d.inCollection = d.inCollection || !outer.is(standalone)
	areScalars := before.is(scalar) && (after.is(scalar) || isNil(after)) || after.is(scalar) && isNil(before)
	d.Scalar = areScalars && !d.inCollection

	// A struct of the user's always sets Field. A library's named struct sets it only if no struct of the user's has.
	if outer == nil || (!outer.is(ownType) && (outer.owner == "" || d.isOwnField)) {
		return
	}
	d.isOwnField = outer.is(ownType)
	switch {
	case before.is(holdsStore) || after.is(holdsStore):
		d.Field = ""
		d.isOwnField = false
	case outer.owner == "":
		d.Field = strings.TrimPrefix(name, ".")
	default:
		d.Field = outer.owner + name
	}
}

func isNil(m *Image) bool { return m != nil && m.Form == Leaf && m.Text == "nil" }

// haveSameSum reports whether a and b are both nil, or have equal sums.
func haveSameSum(a, b *Image) bool { return a == b || (a != nil && b != nil && a.Sum == b.Sum) }

// haveSameForm reports whether a and b are records, lists or tables of the same form and dynamic type, so that their
// parts correspond.
func haveSameForm(a, b *Image) bool {
	return a != nil && b != nil && a.Form == b.Form && a.Form > Quoted && a.typ == b.typ
}

// pairParts calls visit for the parts of a and b that have the same name or position, unless their sums are equal. A
// part that one side lacks is nil.
func pairParts(a, b *Image, visit func(name string, before, after *Image)) {
	if a.Form == List {
		for i := range max(len(a.Parts), len(b.Parts)) {
			if before, after := partAt(a.Parts, i), partAt(b.Parts, i); !haveSameSum(before, after) {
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
		if after := right[p.Name]; !haveSameSum(p.Image, after) {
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
