package gostate

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Latent is a difference between twins that TwinOptions.IsLatent has set apart, named as //lockstep:accept names it.
type Latent struct {
	Change
	// Subject is the declaration of the field, as in accept.Finding.
	Subject string
	// Shape is one shape. Wider is the one that Empty or Order would otherwise have, and else equals Shape.
	Shape, Wider accept.Shapes
}

// seeksLatent reports whether a change at the current path may be a Latent. The rows of a database never are.
func (c *comparison) seeksLatent() bool {
	return c.twins.ignoresLayout() && c.twins.IsLatent != nil && !c.scope.inDatabase
}

// takeLatent records the change at the current path if it is a Latent, and reports whether it is. One view may be nil.
func (c *comparison) takeLatent(before, after *view) bool {
	if !c.seeksLatent() || !c.twins.IsLatent(c.fieldText()) {
		return false
	}

	l := Latent{Shape: accept.Changed, Wider: accept.Changed}
	_ = catchUnreadable(func() { l.Shape, l.Wider = c.classify(before, after) }) // it then stays Changed
	c.addLatent(l, before, after)
	return true
}

// addLatent completes l, and lists it unless its field has had that shape. Paths are limited, but subjects never are.
func (c *comparison) addLatent(l Latent, before, after *view) {
	c.latentChanges++
	list, field := &c.twins.found.Latent, c.fieldText()
	l.Subject = c.a.shapes.subjectOf(c.path)

	isRepeated := slices.ContainsFunc(*list, func(old Latent) bool {
		isAlike := old.Subject == l.Subject && old.Shape == l.Shape && old.Wider == l.Wider
		return isAlike && (old.Field == field || len(*list) >= maxChangedFields)
	})
	if !isRepeated {
		l.Change = c.change(before, after)
		*list = append(*list, l)
	}
}

// classify returns Latent.Shape and Latent.Wider for two values.
func (c *comparison) classify(before, after *view) (shape, wider accept.Shapes) {
	isAbsent := func(w *view) bool { return w == nil || w.form == leafForm && w.text == "nil" }
	old, now := c.a.views.contentOf(before, 0), c.b.views.contentOf(after, 0)

	switch {
	case isAbsent(after) && before != nil, old == hasData && now != hasData:
		wider = accept.Lost
	case isAbsent(before), old != hasData && now == hasData:
		wider = accept.Gained
	default:
		wider = accept.Changed
	}

	if isAbsent(before) && now == emptyCollection || isAbsent(after) && old == emptyCollection {
		return accept.Empty, wider
	}
	return wider, wider
}

// content says how much a value holds. That of a struct is the greatest of its fields'.
type content uint8

const (
	zeroValue content = iota
	// emptyCollection is also a collection of only such.
	emptyCollection
	hasData
)

// contentOf returns the content of w, which may be nil.
func (vw *viewer) contentOf(w *view, depth int) (most content) {
	const maxDepth = 16 // pointers may form a cycle
	is := func(kind reflect.Kind) bool { return w.plain != nil && w.plain.kind == kind }

	switch {
	case w == nil || w.form == hiddenForm:
		return zeroValue
	case w.text == "nil" && (is(reflect.Slice) || is(reflect.Map)), w.isBytes && w.length == 0:
		return emptyCollection
	case w.form == leafForm && slices.Contains(zeroTexts, w.text), w.form == stringForm && w.length == 0:
		return zeroValue
	case w.isBytes && is(reflect.Array) && vw.mem.isZero(value{w.plain, w.data}):
		return zeroValue
	case w.form == leafForm || w.form == stringForm || depth > maxDepth:
		return hasData
	case w.form == recordForm:
		for i := 0; i < len(w.fields) && most != hasData; i++ {
			most = max(most, vw.contentOf(new(vw.view(w.fields[i].value)), depth+1))
		}
		return most
	}

	// A set's member or a count of 0 is data. Only an array has its elements from the start.
	if !is(reflect.Array) {
		most = emptyCollection
	}
	for _, elem := range w.each {
		inner := vw.contentOf(new(vw.view(elem)), depth+1)
		if inner == hasData || inner == zeroValue && !is(reflect.Array) {
			return hasData
		}
		most = max(most, inner)
	}
	return most
}

// compareOrders is compareLists. If the lists differ in latent differences, but have the same elements, it replaces those
// values by one of the shape Order.
func (c *comparison) compareOrders(before, after view) {
	found, changes, listed, visits := c.found, c.latentChanges, len(c.twins.found.Latent), len(c.visits)
	c.compareLists(before, after)
	if c.latentChanges == changes || c.found > found {
		return
	}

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
	c.addLatent(Latent{Shape: accept.Order, Wider: accept.Changed}, &before, &after)

	// A hash covers only the beginning of a large element.
	for k, j := range right {
		c.compareItems(pathStep{index: j}, a.elem(left[k]), b.elem(j))
	}
}

// sortedIndices gives the elements of a list hashes, and returns their indices in the order of those.
func (m *matcher) sortedIndices(c collected) (indices []int) {
	for i := range c.items {
		c.items[i].hash = hashOf(m.format.matchText(c.elem(i), inlineLimits{values: 128, items: 32, bytes: 256}))
		indices = append(indices, i)
	}
	slices.SortStableFunc(indices, func(i, j int) int { return cmp.Compare(c.items[i].hash, c.items[j].hash) })
	return indices
}

// subjectOf returns Latent.Subject for a path.
func (sc *shapeClassifier) subjectOf(path []pathStep) string {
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

	// The machine is itself a library's, or no struct.
	if outermost == innermost {
		return nameOf(outermost)
	}
	return outermost + "/" + innermost
}

// isExcusedByType asks TwinOptions.ExcusesIn about each struct around the end of a path.
func (r *twinRules) isExcusedByType(shapes *shapeClassifier, path []pathStep) (excused bool) {
	for i, step := range path {
		isInMiddle := i > shownSteps && i < len(path)-shownSteps // of a chain, whose types repeat
		if isInMiddle || step.in == nil || isUnnamed(step.in) {
			continue
		}

		// A line that begins with a field of the machine is a path.
		name, root := shapes.declaredName(step.in), path[1].in
		if root == nil || !root.is(root.pkg, name) {
			excused = r.ExcusesIn(name, fieldOfPath(path[i:])) || excused
		}
	}

	if subject := shapes.subjectOf(path); strings.Contains(subject, "/") {
		dot := strings.LastIndex(subject, ".")
		excused = r.ExcusesIn(subject[:dot], subject[dot+1:]) || excused
	}
	return excused
}

func isUnnamed(t *goType) bool { return strings.HasPrefix(t.name, "struct {") }

// declaredName returns the name of a struct without type arguments. It has its package, unless that is the built one.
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
