package gostate

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Latent is a latent difference between twins: a difference in memory that no reply or snapshot has shown yet.
// TwinOptions.IsLatent selects them. This file gives each the name by which a //lockstep:accept directive can accept
// it.
type Latent struct {
	Change
	// Subject is the declaration of the field, as in accept.Finding, for example "entry.Stamp".
	Subject string
	// Shape is the kind of difference, such as accept.Lost. It is exactly one shape.
	Shape accept.Shapes
	// GeneralShape is the general shape (Lost, Gained or Changed) that also describes the difference, if Shape is Empty
	// or Order. Otherwise it equals Shape.
	GeneralShape accept.Shapes
}

// mayBeLatent reports whether a change at the current path may be a Latent. The rows of a database never are.
func (c *comparison) mayBeLatent() bool {
	return c.twins.ignoresLayout() && c.twins.IsLatent != nil && !c.scope.inDatabase
}

// recordIfLatent records the change at the current path if it is a Latent, and reports whether it is. One view may be
// nil.
func (c *comparison) recordIfLatent(before, after *view) bool {
	if !c.mayBeLatent() || !c.twins.IsLatent(c.fieldText()) {
		return false
	}

	l := Latent{Shape: accept.Changed, GeneralShape: accept.Changed}
	_ = catchUnreadable(func() { l.Shape, l.GeneralShape = c.classify(before, after) }) // it then stays Changed
	c.addLatent(l, before, after)
	return true
}

// addLatent completes l, and lists it unless its field is already listed with that shape. Once the list has
// maxChangedFields entries, only a new subject or shape is added.
func (c *comparison) addLatent(l Latent, before, after *view) {
	c.latentChanges++
	list, field := &c.twins.found.Latent, c.fieldText()
	l.Subject = c.a.shapes.subjectOf(c.path)

	isRepeated := slices.ContainsFunc(*list, func(old Latent) bool {
		isAlike := old.Subject == l.Subject && old.Shape == l.Shape && old.GeneralShape == l.GeneralShape
		return isAlike && (old.Field == field || len(*list) >= maxChangedFields)
	})
	if !isRepeated {
		l.Change = c.change(before, after)
		*list = append(*list, l)
	}
}

// classify returns Latent.Shape and Latent.GeneralShape for two values.
func (c *comparison) classify(before, after *view) (shape, wider accept.Shapes) {
	isAbsent := func(w *view) bool { return w == nil || (w.form == leafForm && w.text == "nil") }
	old, now := c.a.views.contentOf(before, 0), c.b.views.contentOf(after, 0)

	switch {
	case isAbsent(after) && before != nil, old == hasData && now != hasData:
		wider = accept.Lost
	case isAbsent(before), old != hasData && now == hasData:
		wider = accept.Gained
	default:
		wider = accept.Changed
	}

	if (isAbsent(before) && now == emptyCollection) || (isAbsent(after) && old == emptyCollection) {
		return accept.Empty, wider
	}
	return wider, wider
}

// content says how much a value holds. The content of a struct is the greatest content of its fields.
type content uint8

const (
	// zeroValue is the content of a value such as 0, "" or a nil pointer.
	zeroValue content = iota
	// emptyCollection is the content of a nil or empty slice or map, and of a collection that holds only such.
	emptyCollection
	// hasData is the content of any other value.
	hasData
)

// contentOf returns the content of w, which may be nil.
func (vw *viewer) contentOf(w *view, depth int) (most content) {
	const maxDepth = 16 // pointers may form a cycle
	is := func(kind reflect.Kind) bool { return w.plainType != nil && w.plainType.kind == kind }

	switch {
	case w == nil || w.form == hiddenForm:
		return zeroValue
	case w.text == "nil" && (is(reflect.Slice) || is(reflect.Map)), w.isBytes && w.length == 0:
		return emptyCollection
	case w.form == leafForm && slices.Contains(zeroTexts, w.text), w.form == stringForm && w.length == 0:
		return zeroValue
	case w.isBytes && is(reflect.Array) && vw.mem.isZero(value{w.plainType, w.data}):
		return zeroValue
	case w.form == leafForm || w.form == stringForm || depth > maxDepth:
		return hasData
	case w.form == recordForm:
		for i := 0; i < len(w.fields) && most != hasData; i++ {
			most = max(most, vw.contentOf(new(vw.view(w.fields[i].value)), depth+1))
		}
		return most
	}

	// w is a list or map. A zero element is data there, since its presence means something, as for the member of a set.
	// Only an array has its elements from the start.
	if !is(reflect.Array) {
		most = emptyCollection
	}
	for _, elem := range w.each {
		inner := vw.contentOf(new(vw.view(elem)), depth+1)
		if inner == hasData || (inner == zeroValue && !is(reflect.Array)) {
			return hasData
		}
		most = max(most, inner)
	}
	return most
}

// compareOrders is like compareLists. But if the lists have only latent differences, and hold the same elements in
// another order, it replaces those differences with a single one of the shape Order.
func (c *comparison) compareOrders(before, after view) {
	found, changes, listed, visits := c.found, c.latentChanges, len(c.twins.found.Latent), len(c.visits)
	c.compareLists(before, after)
	if c.latentChanges == changes || c.found > found {
		return
	}

	// The lists are permutations of each other if their sorted hashes are equal.
	a, b := c.a.matcher.collect(before), c.b.matcher.collect(after)
	if len(a.items) != len(b.items) {
		return
	}
	left, right := c.a.matcher.sortedIndices(a), c.b.matcher.sortedIndices(b)
	readAlike := func(i, j int) bool { return a.items[i].hash == b.items[j].hash }
	if slices.Equal(left, right) || !slices.EqualFunc(left, right, readAlike) {
		return
	}

	// The discarded changes must be found again if another path leads to their objects.
	for _, v := range c.visits[visits:] {
		delete(c.compared, v)
	}
	c.visits = c.visits[:visits]
	c.twins.found.Latent = c.twins.found.Latent[:listed]
	c.addLatent(Latent{Shape: accept.Order, GeneralShape: accept.Changed}, &before, &after)

	// A hash covers only the beginning of a large element, so the matched elements are still compared in full.
	for k, j := range right {
		c.compareItems(pathStep{index: j}, a.elem(left[k]), b.elem(j))
	}
}

// sortedIndices hashes the elements of a list, and returns their indices sorted by hash.
func (m *matcher) sortedIndices(c collected) (indices []int) {
	for i := range c.items {
		c.items[i].hash = hashOf(m.format.matchText(c.elem(i), inlineLimits{values: 128, items: 32, bytes: 256}))
		indices = append(indices, i)
	}
	slices.SortStableFunc(indices, func(i, j int) int { return cmp.Compare(c.items[i].hash, c.items[j].hash) })
	return indices
}

// subjectOf returns Latent.Subject for a path: the innermost field in a named struct of the user's, such as
// "entry.Stamp". If the path continues inside a library, the innermost field there follows a slash, as in
// "desk.Pair/strings.Reader.s".
func (sc *shapeClassifier) subjectOf(path []pathStep) string {
	// The loop goes outwards. fields collects the names up to the next named struct, and innermost and outermost are
	// the first and the last field of a library's struct on the way.
	var fields, innermost, outermost string
	for _, step := range slices.Backward(path) {
		if step.in == nil {
			continue
		}

		fields = "." + step.name + fields
		switch {
		case isUnnamed(step.in):
		case sc.shapeOf(step.in).own:
			return strings.TrimSuffix(sc.declaredName(step.in)+fields+"/"+innermost, "/")
		default:
			outermost = sc.declaredName(step.in) + fields
			innermost = cmp.Or(innermost, outermost)
			fields = ""
		}
	}

	// No struct on the path is the user's: the state machine is itself a library's, or is no struct.
	if outermost == innermost {
		return nameOf(outermost)
	}
	return outermost + "/" + innermost
}

// isExcusedByType reports whether TwinOptions.ExcusesIn excuses a change at the end of a path. It asks about each
// enclosing struct, even after a match, since ExcusesIn marks its directives as used.
func (r *twinRules) isExcusedByType(shapes *shapeClassifier, path []pathStep) (excused bool) {
	for i, step := range path {
		isInMiddle := i > shownSteps && i < len(path)-shownSteps // of a long chain, whose types repeat
		if isInMiddle || step.in == nil || isUnnamed(step.in) {
			continue
		}

		// If the state machine has a field with the type's name, then a directive that begins with that name means a
		// path.
		name, root := shapes.declaredName(step.in), path[1].in
		if root == nil || !root.is(root.pkg, name) {
			excused = r.ExcusesIn(name, fieldOfPath(path[i:])) || excused
		}
	}

	// A directive may also name a field inside a library by its subject.
	if subject := shapes.subjectOf(path); strings.Contains(subject, "/") {
		dot := strings.LastIndex(subject, ".")
		excused = r.ExcusesIn(subject[:dot], subject[dot+1:]) || excused
	}
	return excused
}

func isUnnamed(t *goType) bool { return strings.HasPrefix(t.name, "struct {") }

// declaredName returns the name of a struct as directives write it: without type arguments, and with its package unless
// that is the built package.
func (sc *shapeClassifier) declaredName(t *goType) string {
	if node := sc.shapeOf(t).elementOf; node != nil {
		t = node.declared
	}

	name, _, _ := strings.Cut(t.name, "[")
	if own := sc.program.own; len(own) > 0 && t.at != 0 && importPath(sc.types.packageOf(t)) == own[len(own)-1] {
		_, name, _ = strings.Cut(name, ".")
	}
	return name
}
