package gostate

import (
	"reflect"
	"slices"
	"strings"
)

// Lone is a number, a flag or a time in which twins differ, and that lies in no collection. It may be a statistic.
type Lone struct {
	Change
	// LocalName names it in a //lockstep:local of the program's package. It is "" if no name would mark it alone.
	LocalName string
}

// lone returns the change at the current path, whose field has the given name, or nil if it is no Lone.
func (c *comparison) lone(name string, before, after *view) *Lone {
	steps := c.path[1:]
	inCollection := func(step pathStep) bool { return !c.a.isOwnRecord(step.in) }
	if len(steps) == 0 || !isLoneChange(before, after) || slices.ContainsFunc(steps, inCollection) {
		return nil
	}
	change := Change{Path: name, Field: name, Before: c.a.inlineView(*before, changeLimits),
		After: c.b.inlineView(*after, changeLimits)}
	return &Lone{Change: change, LocalName: c.a.localName(steps)}
}

// isLoneChange reports whether two views are numbers, flags or times. One may be a nil pointer.
// Statistics have those types, but so has data such as a counter of IDs. So a Lone is still a violation.
func isLoneChange(before, after *view) bool {
	if before == nil || after == nil || before.form != leafForm || after.form != leafForm {
		return false
	}
	isScalar := func(w *view) bool {
		isAtomicBool := w.text == "true" || w.text == "false"
		return w.zone.kind != noZone || w.plain != nil && isNumber(w.plain) || isAtomicBool
	}
	return isScalar(before) && (isScalar(after) || after.text == "nil") || isScalar(after) && before.text == "nil"
}

// isOwnRecord reports whether t is a struct of the user's, and no node of a linked list or a tree.
func (s *State) isOwnRecord(t *goType) bool {
	if t == nil || t.at == 0 {
		return false
	}
	linksToItself := slices.ContainsFunc(t.fields, func(f structField) bool {
		field := s.typeAt(f.typeAt)
		return field.kind == reflect.Pointer && s.elem(field).at == t.at
	})
	return (s.shapeOf(t).own || isUnnamed(t) && t.pkg == "") && !linksToItself
}

func isUnnamed(t *goType) bool { return strings.HasPrefix(t.name, "struct {") }

// localName returns Lone.LocalName for a path of fields. A directive cannot name a field of a struct without a name. So
// it names the field that holds the struct, unless that would excuse a text or a collection too.
func (s *State) localName(steps []pathStep) string {
	for _, step := range slices.Backward(steps) {
		if isUnnamed(step.in) && !s.holdsOnlyScalars(step.in) {
			break
		}
		if isUnnamed(step.in) {
			continue
		}

		name, _, _ := strings.Cut(step.in.name, "[")
		if own := s.program.own; importPath(s.packageOf(step.in)) == own[len(own)-1] {
			_, name, _ = strings.Cut(name, ".")
		}
		return name + "." + step.name
	}
	return ""
}

// holdsOnlyScalars reports whether a value of t has nothing but numbers, flags, times and locks.
func (s *State) holdsOnlyScalars(t *goType) bool {
	if t.kind != reflect.Struct || t.is("time", "wall", "ext", "loc") {
		return isNumber(t) || t.kind == reflect.Struct
	}
	return !slices.ContainsFunc(t.fields, func(f structField) bool { return !s.holdsOnlyScalars(s.typeAt(f.typeAt)) })
}
