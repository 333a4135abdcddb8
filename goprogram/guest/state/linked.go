package state

import (
	"reflect"
	"slices"
	"strings"
)

// This file finds the trees and lists of the user's, or of an unknown library, whose items have an edited comparison.
// Their order cannot be tested, since only their own code knows what the links mean.

// linksOf returns how many values of the struct t a value of it may point to directly: 0, 1, or 2 for more.
var linksOf = memoized(func(t reflect.Type) (links int) {
	for _, f := range fieldsOf(t) {
		if inner, isSeveral := elementType(f.Type); inner == t && isSeveral {
			links += 2
		} else if inner == t {
			links++
		}
	}
	return min(links, 2)
})

// elementType returns the type that the pointers, arrays, slices and maps of t lead to, and whether there may be
// several values of it.
func elementType(t reflect.Type) (_ reflect.Type, isSeveral bool) {
	const maxDepth = 4 // a type may contain itself
	for range maxDepth {
		switch t.Kind() {
		case reflect.Array, reflect.Slice, reflect.Map:
			isSeveral = true
			t = t.Elem()
		case reflect.Pointer:
			t = t.Elem()
		}
	}
	return t, isSeveral
}

// isUntestedNode reports whether t is a node of a tree or list, other than of the containers that orderTest reads.
func isUntestedNode(t reflect.Type) bool {
	path := t.PkgPath()
	isTested := path == googleBTree || path == tidwallBTree || strings.HasPrefix(path, gods)
	return !isTested && linksOf(t) > 0
}

// checkLinked refuses the fields below roots that have several nodes with items whose comparison is among edited.
func (e *edits) checkLinked(roots []loadedValue, edited []Comparison) {
	if !slices.ContainsFunc(edited, func(c Comparison) bool { return c.Type != "" }) {
		return
	}
	comparisonOf := memoized(func(t reflect.Type) string {
		t, _ = elementType(t)
		name := e.config.declaredName(t)
		if i := slices.IndexFunc(edited, func(c Comparison) bool { return c.Type == name }); i >= 0 {
			return edited[i].Name
		}
		return ""
	})

	// The holder of a node of the user's is another node, unless it is the first. The walk visits that one first.
	holders := map[*conversion]string{}
	counts := map[string]int{}
	e.walk(roots, func(c *conversion) bool { return isUntestedNode(c.to.typ) }, func(v loadedValue) {
		if !strings.HasPrefix(v.label, v.from.name+".") || holders[v.conversion] == "" {
			holders[v.conversion] = v.label
		}

		label := holders[v.conversion]
		if counts[label] > 1 {
			return
		}
		if name := itemComparison(v.value(), comparisonOf); name != "" {
			if counts[label]++; counts[label] > 1 {
				e.refuseUntestedOrder(label, name+" has changed, and the upgrade cannot test such a container")
			}
		}
	})
}

// itemComparison returns the first result of comparisonOf that is not "", for the type of a node or of its fields.
func itemComparison(node reflect.Value, comparisonOf func(reflect.Type) string) string {
	name := comparisonOf(node.Type())
	for _, f := range fieldsOf(node.Type()) {
		v := fieldAt(node, f)
		if v.Kind() == reflect.Interface {
			v = v.Elem()
		}
		if name == "" && v.IsValid() && !Skipped(f.Tag) {
			name = comparisonOf(v.Type())
		}
	}
	return name
}
