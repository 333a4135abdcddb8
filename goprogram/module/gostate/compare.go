package gostate

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"
)

const (
	// maxComparedDepth bounds the recursion along a chain of pointers.
	maxComparedDepth = 100_000
	// maxOpaque bounds Changes.Opaque.
	maxOpaque = 10
	// progressInterval is the number of values between two calls of Options.Progress.
	progressInterval = 10_000
)

// comparison is one pass over two states, which walks both in step from their roots. Compare, CompareUpgrade and
// CompareTwins all use it.
type comparison struct {
	// a is the first state, or the state before. b is the second, or the state after.
	a, b *State
	// upgrade is set in CompareUpgrade.
	upgrade bool
	// twins is nil except in a comparison of twins.
	twins *twinRules
	// changes is the result.
	changes Changes
	// shortcut skips identical values. It is on only in Compare.
	shortcut shortcut
	// found counts all changes, listed or not.
	found uint64
	// listed counts the changes in changes.List: the undeclared at index 0, and the declared at index 1.
	listed [2]int
	// visited counts the values, for Options.Progress.
	visited uint64

	// path has the steps from the root to the values that are being compared.
	path []pathStep
	// scope has the settings that apply to those values.
	scope scope
	// compared has the pairs of shared objects that were entered. A change in such an object is reported at its first
	// path only, and cycles end.
	compared map[visit]bool
	// hooks counts the values with a hook (a marshaler that an upgrade uses) that were entered.
	hooks uint32
	// visits has the keys of compared in their order, so that compareOrders can undo the newest.
	visits []visit
	// latentChanges counts the latent differences, for compareOrders.
	latentChanges uint64
	// captures maps each pointer that a closure has captured to the field of the first such closure.
	captures map[capture]string

	// pairings has the objects of a and b that were found to correspond (sharing.go).
	pairings []pairing
	// paired is the number of the newest pairing.
	paired uint32
	// paths is nil except in the repeated pass of compareSharing. Its keys are then the numbers of the pairings whose
	// paths that pass must fill in.
	paths map[uint32]pathTexts
}

// scope has the settings that apply to a value and to all values inside it. A function that changes the scope on its
// way down restores it afterwards.
type scope struct {
	// declared says why an upgrade may lose the value, or is "".
	declared Declaration
	// hook is the number of the enclosing value with a hook, counted from 1, or 0 if there is none.
	hook uint32
	// ignoresSharing is set if no pairings are recorded, since a difference in sharing would mean nothing.
	ignoresSharing bool
	// ambiguous is set inside map entries that may not correspond, since several entries have the same text.
	ambiguous bool
	// accepted is set if a //lockstep:drop names the enclosing hook.
	accepted bool
	// container is the outermost enclosing container with a layout (guess.go), or nil. Only twins have one.
	container *container
	// exposure says whether clients may see the value, if it is a part of a reply.
	exposure exposure
	// inDatabase is set inside a database of go-memdb.
	inDatabase bool
	// databaseDepth is the length of the path to that database.
	databaseDepth int
	// differs is nil except inside a metric. A change then sets *differs, and is not reported.
	differs *bool
}

// visit is a pair of objects, with the parts of the scope that decide how their changes count. A loss that is declared
// at one path to an object is not declared at the others, so the pair is compared again there.
type visit struct {
	before, after            identity
	declared, ignoresSharing bool
	exposure                 exposure
}

// pathStep is a field, a map's entry or a list's element on a path. Its text is costly, and is made only for a change.
type pathStep struct {
	// name is the name of a field, and "" for an entry or element.
	name string
	// in is the struct type that has the field, or nil.
	in *goType
	// format is the formatter of the state that holds key. It is nil except for an entry.
	format *formatter
	// key is the key of an entry.
	key value
	// index is the index of an element.
	index int
}

// Compare returns the changes from a to b at or below a path; "" is the whole state. The states may be of different
// versions of a program: fields are matched by their names, or by the former names in their tags. Elements of lists are
// matched by their contents, so that an insertion is one change. A removed element has its index in a, and all others
// that in b.
//
// If no value differs, it reports differences in sharing: two paths that lead to one object in only one of the states.
//
// Besides the cached pages, it takes 16 bytes for each entry of a map or list, about 50 for each shared object, and 24
// for each pointer, slice or map.
func Compare(a, b *State, path string, o Options) (Changes, error) {
	parsed, err := parseComparedPath(path)
	if err != nil {
		return Changes{}, err
	}

	// Equal bytes mean equal values only within one module. If the shortcut has skipped objects whose sharing turns out
	// to matter, the comparison is repeated once, without skipping those objects.
	last := &shortcut{a: a, b: b, isOn: a.program.hash == b.program.hash}
	for {
		c := newComparison(a, b, false)
		c.shortcut = last.restarted()
		if changes, err := c.compareAll(parsed.labels, o); err != errNeedsPairings {
			return changes, err
		}
		last = &c.shortcut
	}
}

// CompareUpgrade is like Compare for the whole states directly before and after an upgrade. It marks the changes that
// the new version has declared, and always compares sharing.
func CompareUpgrade(before, after *State, o Options) (Changes, error) {
	return newComparison(before, after, true).compareAll(nil, o)
}

func newComparison(a, b *State, upgrade bool) *comparison {
	return &comparison{a: a, b: b, upgrade: upgrade, changes: Changes{List: []Change{}}, compared: map[visit]bool{},
		captures: map[capture]string{}}
}

// compareAll compares the values at the path with the given labels, and then their sharing.
func (c *comparison) compareAll(labels []string, o Options) (_ Changes, err error) {
	// compareSharing may run this pass again, with another comparison.
	pass := func(c *comparison) {
		for _, s := range []*State{c.a, c.b} {
			s.begin(o)
			s.setTwinRules(c.twins)
			if c.upgrade {
				s.declared.beginUpgrade(c.a.program, c.b.program)
			}
		}
		c.a.renames.setPeer(c.b.program)
		c.b.renames.setPeer(c.a.program)
		c.a.mem.peerKept, c.b.mem.peerKept = c.b.mem.kept, c.a.mem.kept
		err = c.compareAt(labels)
	}

	failed := catchFailure(func() {
		pass(c)
		c.compareCaptures()
		if err == nil && c.lacksPairings() {
			err = errNeedsPairings
		}

		// Outside an upgrade, a changed value could appear again as a change in sharing.
		if err == nil && (c.upgrade || c.found == 0) && !c.twins.ignoresLayout() {
			c.compareSharing(pass)
		}
	})

	c.changes.Steps = 2*cmp.Or(o.Steps, defaultSteps) - max(c.a.mem.steps, 0) - max(c.b.mem.steps, 0)
	if failed == ErrTooLarge {
		c.changes.Incomplete = "the states are too large to compare in full"
		return c.changes, nil
	}
	return c.changes, cmp.Or(failed, err)
}

// compareAt compares the values at the path with the given labels. If only one state has that path, its value is one
// addition or removal.
func (c *comparison) compareAt(labels []string) error {
	before, pathA, errA := c.a.finder.find(c.a.root, labels)
	after, pathB, errB := c.b.finder.find(c.b.root, labels)
	isMissing := func(err error) bool { return errors.As(err, new(*PathError)) }

	switch {
	case errA == nil && errB == nil:
		c.path = []pathStep{{name: pathB}}
		c.compare(before, after)
	case errA == nil && isMissing(errB):
		c.changes.List = append(c.changes.List,
			Change{Path: pathA, Before: c.a.format.inlineView(before, changeLimits)})
	case errB == nil && isMissing(errA):
		c.changes.List = append(c.changes.List,
			Change{Path: pathB, After: c.b.format.inlineView(after, changeLimits)})
	default:
		return cmp.Or(errB, errA)
	}
	return nil
}

// compareItems compares two fields, elements or entries, which lie one step below the current path. An item that its
// state lacks has a nil type.
func (c *comparison) compareItems(step pathStep, before, after value) {
	c.countVisit()
	depth := len(c.path)
	c.path = append(c.path, step)

	// An added or removed lock is not worth a report if it is a field, but it is if it is an entry or element.
	isReported := func(w view) bool { return w.form != hiddenForm || step.name == "" }
	switch {
	case before.t == nil:
		if w := c.b.views.view(after); isReported(w) {
			c.report(nil, &w)
		}
	case after.t == nil:
		if w := c.a.views.view(before); isReported(w) {
			c.report(&w, nil)
		}
	case !c.shortcut.isIdentical(before, after):
		c.compare(c.a.views.view(before), c.b.views.view(after))
	}
	c.path = c.path[:depth]
}

func (c *comparison) countVisit() {
	c.visited++
	if progress := c.a.options.Progress; progress != nil && c.visited%progressInterval == 0 {
		progress(c.visited)
	}
}

// compare compares the two values at the current path, and all values inside them.
func (c *comparison) compare(before, after view) {
	// These special cases each settle the whole value.
	if c.compareRoutes(&before, &after) {
		return
	}
	if c.twins.ignoresLayout() && c.twins.sameValue(&before, &after) {
		return
	}
	if c.upgrade && c.scope.declared == "" && c.a.declared.isMetric(&before) && c.b.declared.isMetric(&after) {
		c.compareMetrics(before, after)
		return
	}

	// Values of different forms or dynamic types have no corresponding parts, so they are one change.
	before, after = emptyIfNil(before, after), emptyIfNil(after, before)
	otherType := (before.boxed || after.boxed) && before.typeName != after.typeName
	if before.form != after.form || otherType || before.status != after.status {
		c.report(&before, &after)
		return
	}
	c.pair(before.pointee, after.pointee)

	// A user thinks of a decimal or an IP address as one value, so it is one change. If the familiar texts are equal,
	// the fields may still differ, and are compared below.
	if before.form == recordForm && before.familiar != "" && after.familiar != "" && before.familiar != after.familiar {
		c.report(&before, &after)
		return
	}

	switch before.form {
	case leafForm, hiddenForm:
		if before.text != after.text {
			c.report(&before, &after)
			return
		}
		if strings.HasPrefix(before.text, unreadablePrefix) {
			c.markIncomplete("cannot be read")
		}
	case stringForm:
		if !c.equalStrings(before, after) {
			c.report(&before, &after)
			return
		}
	}

	// The values show no difference so far. They may still differ in parts that their texts omit.
	c.noteLocalTime(before.zone, after.zone)
	sameDetail := before.detail == after.detail || c.twins != nil && c.twins.sameZone(before.zone, after.zone)
	if !sameDetail && before.text == after.text {
		c.report(&view{text: c.a.format.inlineView(before, changeLimits), status: before.detail},
			&view{text: c.b.format.inlineView(after, changeLimits), status: after.detail})
	}
	if before.closure != 0 && after.closure != 0 {
		c.compareClosures(before.closure, after.closure)
	}
	if part := cmp.Or(before.opaque, after.opaque); part != "" {
		c.markOpaque(part)
	}

	// A value without fields or items ends here.
	if before.each == nil && before.form != recordForm && before.unshown == nil {
		if c.scope.hook == 0 || !before.isBytes { // a hook may copy bytes
			c.pair(before.storage, after.storage)
		}
		return
	}

	// An unreadable part panics from any depth, so the path and the scope are restored here.
	depth, outer := len(c.path), c.scope
	if before.isDatabase {
		c.scope.inDatabase = true
		c.scope.databaseDepth = depth
	}
	if before.hasEncoder && c.scope.exposure == exposedByFields {
		c.scope.exposure = exposedByMethod
	}
	reason := catchUnreadable(func() {
		c.enterType(before.plainType)
		c.compareHooked(before, after)
	})
	c.path, c.scope = c.path[:depth], outer
	if reason != "" {
		c.markIncomplete("cannot be read: " + string(reason))
	}
}

// compareHooked is like compareContents, but first checks whether an upgrade saves the values through a hook: a
// marshaler, whose losses count as declared. The caller must restore the scope.
func (c *comparison) compareHooked(before, after view) {
	mayHaveHook := c.upgrade && c.scope.declared == "" && before.plainType != nil
	if !mayHaveHook || !c.a.declared.declarationsOf(before.plainType).hook {
		c.compareContents(before, after)
		return
	}

	c.hooks++
	c.scope.declared, c.scope.hook = Hooked, c.hooks
	c.scope.ignoresSharing = c.scope.ignoresSharing || !c.a.declared.declarationsOf(before.plainType).ownHook
	c.scope.accepted = c.a.declared.declarationsOf(before.plainType).accepted
	found, pairings := c.found, len(c.pairings)
	c.compareContents(before, after)

	// If the hook has rebuilt the value in another form, the objects that were paired need not correspond.
	if c.found > found {
		c.pairings = c.pairings[:pairings]
	}
}

// compareContents compares the fields, elements or entries of two values of one form.
func (c *comparison) compareContents(before, after view) {
	c.pair(before.storage, after.storage)
	if len(c.path) > maxComparedDepth {
		c.markIncomplete("is nested too deeply")
		return
	}

	// Each pair of shared objects is compared once for each kind of scope. A visit without declarations reports the
	// most, so it makes the other visits unnecessary.
	if before.identity != (identity{}) && after.identity != (identity{}) {
		strictest := visit{before: before.identity, after: after.identity, exposure: c.scope.exposure}
		v := strictest
		v.declared = c.scope.declared != ""
		v.ignoresSharing = c.scope.ignoresSharing
		if c.compared[v] || v != strictest && c.compared[strictest] {
			return
		}
		c.compared[v] = true
		if c.mayBeLatent() {
			c.visits = append(c.visits, v)
		}
	}

	found := c.found
	switch before.form {
	case recordForm:
		if !c.compareBTrees(before, after) {
			c.compareRecords(before, after)
		}
	case listForm:
		switch {
		case c.equalFlatLists(before, after):
		case c.mayBeLatent():
			c.compareOrders(before, after)
		default:
			c.compareLists(before, after)
		}
	case mapForm:
		c.compareMaps(before, after)
	}
	if before.unshown != nil && after.unshown != nil {
		c.compareRecords(view{fields: before.unshown}, view{fields: after.unshown})
	}

	// A program can tell a nil slice or map from an empty one, although emptyIfNil has given both the same form.
	if before.text != after.text && c.found == found && !c.twins.ignoresLayout() {
		c.report(nilOr(before), nilOr(after))
	}
}

// emptyIfNil returns a nil slice or map as an empty one, if the other side has a list or map. Its first items then
// appear as additions, like all later ones.
func emptyIfNil(w, other view) view {
	isNil := w.form == leafForm && w.text == "nil"
	if isNil && (other.form == listForm || other.form == mapForm) {
		w.form, w.each = other.form, func(func(key, elem value) bool) {}
	}
	return w
}

// nilOr undoes emptyIfNil.
func nilOr(w view) *view {
	if w.text == "nil" {
		w.form = leafForm
	}
	return &w
}

// equalFlatLists reports whether two lists have one type and the same bytes. That saves reading a large array by its
// elements.
func (c *comparison) equalFlatLists(before, after view) bool {
	sameType := before.flatElem != nil && after.flatElem != nil && before.flatElem.at == after.flatElem.at &&
		c.a.program.hash == c.b.program.hash
	return sameType && c.equalStrings(before, after)
}

// equalStrings reports whether two views have the same bytes at their data. It reads a page's worth at a time.
func (c *comparison) equalStrings(before, after view) bool {
	if before.length != after.length {
		return false
	}
	for done := uint64(0); done < before.length; done += PageSize {
		n := min(before.length-done, PageSize)
		if !bytes.Equal(c.a.mem.bytes(before.data+done, n), c.b.mem.bytes(after.data+done, n)) {
			return false
		}
	}
	return true
}

// compareRecords compares two structs field by field. Fields are paired by name, since the two versions of a program
// may have added, removed, moved or renamed some.
func (c *comparison) compareRecords(before, after view) {
	// A field usually has the same position on both sides, which saves the search.
	fieldOf := func(w view, likely int, name string) value {
		if likely < len(w.fields) && w.fields[likely].name == name {
			return w.fields[likely].value
		}
		c.a.mem.spend(uint64(len(w.fields)))
		if i := slices.IndexFunc(w.fields, func(f namedValue) bool { return f.name == name }); i >= 0 {
			return w.fields[i].value
		}
		return value{}
	}

	compareField := func(oldName, name string, old, now value) {
		// A number that follows from its container by the same formula in both twins is layout (derived.go).
		if before.derived[name]&after.derived[name] != 0 {
			return
		}

		outer := c.scope
		if d := cmp.Or(c.b.declared.declarationOf(after, name), c.a.declared.declarationOf(before, oldName)); d != "" {
			c.scope.declared, c.scope.ignoresSharing = d, true
		}
		if c.twins.comparesReplies() && c.scope.exposure == exposedByFields &&
			c.a.shapes.encoderOmits(before.plainType, name) {
			c.scope.exposure = notExposed
		}
		c.enterField(before.plainType, name)
		c.compareItems(pathStep{name: name, in: before.plainType}, old, now)
		c.scope = outer
	}

	renamed := c.renamedFields(before, after)
	var paired []string
	for i, f := range before.fields {
		name := cmp.Or(renamed[f.name], f.name)
		if name != f.name {
			paired = append(paired, name)
		}
		compareField(f.name, name, f.value, fieldOf(after, i, name))
	}

	// The remaining fields of after are new.
	for i, f := range after.fields {
		if fieldOf(before, i, f.name).t == nil && !slices.Contains(paired, f.name) {
			compareField(f.name, f.name, value{}, f.value)
		}
	}
}
