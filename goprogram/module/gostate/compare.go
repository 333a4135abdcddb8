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

// comparison is a running Compare.
type comparison struct {
	a, b    *State
	upgrade bool
	twins   *twinRules // nil except for CompareTwins
	changes Changes
	// shortcut is on only in Compare.
	shortcut shortcut
	// found counts all changes, and listed those in the list: first the undeclared, then the declared.
	found  uint64
	listed [2]int
	// visited counts the values, for Options.Progress.
	visited uint64

	// path has the steps to the values that are being compared, and scope says how they count.
	path  []pathStep
	scope scope
	// compared has the pairs of shared objects that were entered. A change in one is reported at the first path only.
	compared map[visit]bool
	hooks    uint32 // the number of values with hooks that were entered
	// visits has the keys of compared in order, and latentChanges counts those that were latent. Both are for compareOrders.
	visits        []visit
	latentChanges uint64
	// captures has the pointers in closures, each with the field of the first.
	captures map[capture]string

	// pairings is for sharing.go, and paired is the number of the last. If paths is set, it receives the paths of the
	// pairings whose numbers it has.
	pairings []pairing
	paired   uint32
	paths    map[uint32]place
}

// scope is what holds for a value and all below it.
type scope struct {
	declared Declaration
	hook     uint32 // as in pairing
	// unpaired is set if sharing says nothing. guessed is set if the values may not correspond.
	unpaired, guessed bool
	accepted          bool       // as in pairing
	container         *container // for twins, or nil
	exposure          exposure   // in a reply
	inDatabase        bool
	databaseDepth     int // the length of the path to that database
	// differs, unless it is nil, is set in the place of reporting a change.
	differs *bool
}

// visit is a pair of objects in a scope. A loss that is declared at one path is not declared at the others.
type visit struct {
	before, after      identity
	declared, unpaired bool
	exposure           exposure
}

// pathStep is a step whose text is made only for a change.
type pathStep struct {
	name   string     // of a field
	in     *goType    // the struct that has it, or nil
	format *formatter // of the state that has key
	key    value      // of an entry
	index  int        // of an element
}

// Compare returns the changes from a to b at or below a path; "" is the whole state. The states may be of different
// versions of a program: fields are matched by their names, or by the former names in their tags. Elements of lists are
// matched by their contents, so that an insertion is one change. A removed element has its index in a, and all others
// that in b.
//
// If no value differs, the changes are those in sharing.
//
// Besides the cached pages, it takes 16 bytes for each entry of a map or list, about 50 for each shared object, and 24
// for each pointer, slice or map.
func Compare(a, b *State, path string, o Options) (Changes, error) {
	parsed, err := parseComparedPath(path)
	if err != nil {
		return Changes{}, err
	}

	last := &shortcut{a: a, b: b, isOn: a.program.hash == b.program.hash}
	for {
		c := newComparison(a, b, false)
		c.shortcut = last.restarted()
		if changes, err := c.complete(parsed.labels, o); err != errNeedsPairings { // at the latest the second time
			return changes, err
		}
		last = &c.shortcut
	}
}

// CompareUpgrade is like Compare for the whole states directly before and after an upgrade. It marks the changes that
// the new version has declared, and always compares sharing.
func CompareUpgrade(before, after *State, o Options) (Changes, error) {
	return newComparison(before, after, true).complete(nil, o)
}

func newComparison(a, b *State, upgrade bool) *comparison {
	return &comparison{a: a, b: b, upgrade: upgrade, changes: Changes{List: []Change{}}, compared: map[visit]bool{},
		captures: map[capture]string{}}
}

// complete compares the values and their sharing.
func (c *comparison) complete(labels []string, o Options) (_ Changes, err error) {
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
		err = c.run(labels)
	}

	failed := catchFailure(func() {
		pass(c)
		c.compareCaptures()
		if err == nil && c.lacksPairings() {
			err = errNeedsPairings
		}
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

func (c *comparison) run(labels []string) error {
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

// compareItems compares the items at one more step. An item that one side lacks has no type.
func (c *comparison) compareItems(step pathStep, before, after value) {
	c.countVisit()
	depth := len(c.path)
	c.path = append(c.path, step)

	// A new lock is no news as a field, but it is as an entry or element.
	isNews := func(w view) bool { return w.form != hiddenForm || step.name == "" }
	switch {
	case before.t == nil:
		if w := c.b.views.view(after); isNews(w) {
			c.report(nil, &w)
		}
	case after.t == nil:
		if w := c.a.views.view(before); isNews(w) {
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

func (c *comparison) compare(before, after view) {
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

	before, after = emptyIfNil(before, after), emptyIfNil(after, before)
	otherType := (before.boxed || after.boxed) && before.typeName != after.typeName
	if before.form != after.form || otherType || before.state != after.state {
		c.report(&before, &after)
		return
	}
	c.pair(before.pointee, after.pointee)

	// A decimal or an address is one value to its owner. If it reads the same, its fields may still differ.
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
			c.skip("cannot be read")
		}
	case stringForm:
		if !c.equalStrings(before, after) {
			c.report(&before, &after)
			return
		}
	}

	c.noteLocalTime(before.zone, after.zone)
	sameDetail := before.detail == after.detail || c.twins != nil && c.twins.sameZone(before.zone, after.zone)
	if !sameDetail && before.text == after.text {
		c.report(&view{text: c.a.format.inlineView(before, changeLimits), state: before.detail},
			&view{text: c.b.format.inlineView(after, changeLimits), state: after.detail})
	}
	if before.closure != 0 && after.closure != 0 {
		c.compareClosures(before.closure, after.closure)
	}
	if part := cmp.Or(before.opaque, after.opaque); part != "" {
		c.leaveOut(part)
	}
	if before.each == nil && before.form != recordForm && before.unshown == nil {
		if c.scope.hook == 0 || !before.isBytes { // a hook may copy bytes
			c.pair(before.storage, after.storage)
		}
		return
	}

	depth, outer := len(c.path), c.scope
	if before.isDatabase {
		c.scope.inDatabase = true
		c.scope.databaseDepth = depth
	}
	if before.encodes && c.scope.exposure == byFields {
		c.scope.exposure = byMethod
	}
	reason := catchUnreadable(func() {
		c.enterType(before.plain)
		c.compareHooked(before, after)
	})
	c.path, c.scope = c.path[:depth], outer
	if reason != "" {
		c.skip("cannot be read: " + string(reason))
	}
}

// compareHooked is compareContents for values that may have a hook. It leaves the scope to its caller.
func (c *comparison) compareHooked(before, after view) {
	mayHaveHook := c.upgrade && c.scope.declared == "" && before.plain != nil
	if !mayHaveHook || !c.a.declared.declarationsOf(before.plain).hook {
		c.compareContents(before, after)
		return
	}

	c.hooks++
	c.scope.declared, c.scope.hook = Hooked, c.hooks
	c.scope.unpaired = c.scope.unpaired || !c.a.declared.declarationsOf(before.plain).ownHook
	c.scope.accepted = c.a.declared.declarationsOf(before.plain).accepted
	found, pairings := c.found, len(c.pairings)
	c.compareContents(before, after)

	// If the hook has built another form, the objects that were paired need not correspond.
	if c.found > found {
		c.pairings = c.pairings[:pairings]
	}
}

// compareContents compares the fields, elements or entries of two values of one form.
func (c *comparison) compareContents(before, after view) {
	c.pair(before.storage, after.storage)
	if len(c.path) > maxComparedDepth {
		c.skip("is nested too deeply")
		return
	}
	if before.identity != (identity{}) && after.identity != (identity{}) {
		strictest := visit{before: before.identity, after: after.identity, exposure: c.scope.exposure}
		v := strictest
		v.declared, v.unpaired = c.scope.declared != "", c.scope.unpaired
		if c.compared[v] || v != strictest && c.compared[strictest] {
			return
		}
		c.compared[v] = true
		if c.seeksLatent() {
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
		case c.seeksLatent():
			c.compareOrders(before, after)
		default:
			c.compareLists(before, after)
		}
	case tableForm:
		c.compareTables(before, after)
	}
	if before.unshown != nil && after.unshown != nil {
		c.compareRecords(view{fields: before.unshown}, view{fields: after.unshown})
	}

	// A program can tell nil from empty.
	if before.text != after.text && c.found == found && !c.twins.ignoresLayout() {
		c.report(nilOr(before), nilOr(after))
	}
}

// emptyIfNil returns a nil slice or map as an empty one, if the other side has a list or table. Its first items then
// appear as additions, like all later ones.
func emptyIfNil(w, other view) view {
	isNil := w.form == leafForm && w.text == "nil"
	if isNil && (other.form == listForm || other.form == tableForm) {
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
	sameType := before.flat != nil && after.flat != nil && before.flat.at == after.flat.at &&
		c.a.program.hash == c.b.program.hash
	return sameType && c.equalStrings(before, after)
}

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

func (c *comparison) compareRecords(before, after view) {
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
		if before.derived[name]&after.derived[name] != 0 {
			return
		}
		outer := c.scope
		if d := cmp.Or(c.b.declared.declarationOf(after, name), c.a.declared.declarationOf(before, oldName)); d != "" {
			c.scope.declared, c.scope.unpaired = d, true
		}
		if c.twins.comparesReplies() && c.scope.exposure == byFields && c.a.shapes.withholds(before.plain, name) {
			c.scope.exposure = withheld
		}
		c.enterField(before.plain, name)
		c.compareItems(pathStep{name: name, in: before.plain}, old, now)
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
	for i, f := range after.fields {
		if fieldOf(before, i, f.name).t == nil && !slices.Contains(paired, f.name) {
			compareField(f.name, f.name, value{}, f.value)
		}
	}
}
