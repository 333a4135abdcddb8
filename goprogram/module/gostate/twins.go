package gostate

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// TwinOptions say what may differ between twins: two instances of one module that have received the same calls, but
// differ in map order, random numbers or the clock.
type TwinOptions struct {
	// Local has the fields that //lockstep:local excuses. It must be the same for all comparisons of a state, and of
	// the states that are reopened from it.
	Local []metadata.Field
	// WithLocal is set if the fields in Local are compared all the same.
	WithLocal bool
	// Rehashed is set if the seeds of hash/maphash differ, and so the buckets of the program's hash tables do.
	Rehashed bool
	// Restored is set if one state was decoded from a snapshot of the other. Two forms of one value are then layout.
	Restored bool
	// LocalOffset is the offset of time.Local from UTC in the second state. In the first it is 0, as in any module.
	LocalOffset time.Duration
	// NoSignals leaves out channels, sync.WaitGroup and sync.Once. In a raft.FSM, they coordinate one process.
	NoSignals bool
	// Unordered is set if the order of the elements counts as layout in every slice.
	Unordered bool
	// Ignored has further fields that are not compared.
	Ignored []Member
	// Skipped has fields, as Change.Field names them, whose changes are left out with those of their elements.
	Skipped []string
	// Excuses, unless it is nil, reports whether to leave out a change in a field or a package variable, as
	// Change.Field names it. It is called only for fields and variables that differ.
	Excuses func(field string) bool
	// ExcusesIn is like Excuses, but is called for each named struct around a change. It gets the struct's name, and
	// the rest of the field's path from that struct on.
	ExcusesIn func(typeName, field string) bool
	// IsLatent, unless it is nil, reports whether the changes in a field go to TwinChanges.Latent, and nowhere else.
	IsLatent func(field string) bool
}

// TwinChanges are the differences between twins. They tell data from layout: the internal arrangement of a container,
// such as the shape of a tree, which may differ between correct replicas (layout.go).
type TwinChanges struct {
	Changes
	// LayoutOnly is set if there are changes, but all are in layout. The list then has those changes.
	LayoutOnly bool
	// LayoutToo is set if there are changes of layout besides those listed.
	LayoutToo bool
	// Fields has the fields whose data differs, even if their changes did not fit into the list.
	Fields []ChangedField
	// Latent has the first change of each shape in each field that TwinOptions.IsLatent selects. Differ ignores them.
	Latent []Latent
	// Excused is set if TwinOptions.Excuses or ExcusesIn has left out a change.
	Excused bool
	// Private has the fields on the paths to the differing data that encoders do not send to clients (reply.go).
	Private []Member
	// Public is set if a differing value is an error, or if an encoder may show it (exposure.go).
	Public bool
	// Guesses has the containers that differ, and whose differences were all taken for layout.
	Guesses []Guess
	// Telemetry has the libraries whose internal structs were left out (telemetry.go).
	Telemetry []string
	// LocalTimes has the fields whose times were taken for equal, although their offsets differ (zone.go).
	LocalTimes []string
}

// Differ reports whether more than layout differs.
func (c *TwinChanges) Differ() bool { return len(c.Fields) > 0 }

// ChangedField is a field in which twins differ.
type ChangedField struct {
	// Name is the field in the notation of Change.Field.
	Name string
	// Replaced is set if an element of a list differs from the twin's element at its index, as after a reordering.
	Replaced bool
	// IsDatabase is set if Name ends at a database or at its rows, and not at one of their fields.
	IsDatabase bool
}

// maxChangedFields bounds TwinChanges.Fields and Guesses. Only a recursive type has that many paths.
const maxChangedFields = 100

// twinRules has the options and the findings of a running CompareTwins, which both of its passes share.
type twinRules struct {
	TwinOptions
	// elementsOnly is set in the second pass, which ignores layout.
	elementsOnly bool
	// heaps has the priority queues that either pass has seen.
	heaps map[heapElement]bool
	// heapIndices has the index of each element of those heaps.
	heapIndices map[heapElement]int64
	// replaced has the views of the values in replies that are not compared by their fields (reply.go). It is nil
	// except in CompareReplies.
	replaced map[reference]view
	// found is the result so far.
	found TwinChanges
}

// CompareTwins is like Compare for the whole states of twins. If any data differs, it lists no changes of layout.
func CompareTwins(a, b *State, t TwinOptions, o Options) (TwinChanges, error) {
	return newTwinRules(t).compare(a, b, o)
}

func newTwinRules(t TwinOptions) *twinRules {
	return &twinRules{TwinOptions: t, heaps: map[heapElement]bool{}, heapIndices: map[heapElement]int64{}}
}

// compare runs the passes of CompareTwins. The first compares layout too. Only if that finds changes does a second
// pass, which ignores layout, show whether data differs.
func (r *twinRules) compare(a, b *State, o Options) (TwinChanges, error) {
	found := &r.found
	pass := func() (err error) {
		c := newComparison(a, b, false)
		c.twins = r
		found.Changes, err = c.compareAll(nil, o)
		return err
	}
	if err := pass(); err != nil || len(found.List) == 0 {
		return *found, err
	}

	// The first pass has also found the heaps, whose elements the second may reach by other paths.
	all := found.Changes
	r.elementsOnly = true
	err := pass()
	found.Steps += all.Steps

	// A container whose data differs is reported for that data, so nothing was guessed about it.
	found.Guesses = slices.DeleteFunc(found.Guesses, func(g Guess) bool {
		coversLatent := func(l Latent) bool { return g.covers(ChangedField{Name: l.Field}) }
		return slices.ContainsFunc(found.Fields, g.covers) || slices.ContainsFunc(found.Latent, coversLatent)
	})

	count := func(c *Changes) uint64 { return uint64(len(c.List)) + c.More }
	if found.Differ() {
		found.LayoutToo = count(&all) > count(&found.Changes)
	} else if len(found.Latent) == 0 {
		found.LayoutOnly = true
		found.List, found.More = all.List, all.More
	}
	return *found, err
}

// noteTwinChange records a change at the current path: its container in the first pass, and its field in the second.
// One of the views may be nil.
func (c *comparison) noteTwinChange(before, after *view) {
	found := &c.twins.found
	if !c.twins.elementsOnly {
		c.noteGuess()
		return
	}

	c.twins.notePrivate(&c.a.shapes, c.path)
	found.Public = found.Public || c.scope.exposure != notExposed || isError(before) || isError(after)

	// Each field is listed once, for all its changes.
	name := c.fieldText()
	isElement := func(p pathStep) bool { return p.name == "" && p.format == nil }
	replaced := before != nil && after != nil && slices.ContainsFunc(c.path[1:], isElement)
	if i := slices.IndexFunc(found.Fields, func(f ChangedField) bool { return f.Name == name }); i >= 0 {
		found.Fields[i].Replaced = found.Fields[i].Replaced || replaced
	} else if len(found.Fields) < maxChangedFields {
		isField := func(p pathStep) bool { return p.name != "" }
		isDatabase := c.scope.inDatabase && !slices.ContainsFunc(c.path[c.scope.databaseDepth:], isField)
		found.Fields = append(found.Fields, ChangedField{Name: name, Replaced: replaced, IsDatabase: isDatabase})
	}
}

// isSkipped reports whether TwinOptions.Skipped covers the current path.
func (c *comparison) isSkipped() bool {
	if c.twins == nil || len(c.twins.Skipped) == 0 {
		return false
	}
	field, _, _ := strings.Cut(c.fieldText(), "[")
	return slices.Contains(c.twins.Skipped, field)
}

// isExcused reports whether TwinOptions.Excuses or ExcusesIn leaves out a change at the current path.
func (c *comparison) isExcused() bool {
	if c.twins == nil {
		return false
	}

	// Both are asked, since each marks its directives as used.
	byPath := c.twins.Excuses != nil && c.twins.Excuses(c.fieldText())
	byType := c.twins.ExcusesIn != nil && c.twins.isExcusedByType(&c.a.shapes, c.path)
	if byPath || byType {
		c.twins.found.Excused = true
	}
	return byPath || byType
}

// sameValue reports whether two views are forms of one value, between which an encoding need not distinguish, such as
// nil and empty bytes. A program can still tell those apart, but the difference counts as layout, and so causes only a
// warning.
func (r *twinRules) sameValue(a, b *view) bool {
	noBytes := func(w *view) bool { return w.isBytes && w.length == 0 || w.form == leafForm && w.text == "nil" }
	switch {
	case a.typeName != b.typeName:
		return false
	case noBytes(a) && noBytes(b):
		return true
	case r.Restored && a.form == recordForm: // such as the decimals 1.5 and 1.50
		return a.familiar != "" && a.familiar == b.familiar
	}
	return false
}

// ignoresLayout reports whether this is the second pass of CompareTwins. r may be nil.
func (r *twinRules) ignoresLayout() bool { return r != nil && r.elementsOnly }

// variablesType is the dynamic type of the variable in which a module that is built for twins lists its package
// variables.
const variablesType = "*[]state.Variable"

// CompareVariables is like CompareTwins for the user's package variables, except those that //lockstep:ignore
// names. Only a module for twins shows them. Each change has the variable's name as its Field.
func CompareVariables(a, b *State, t TwinOptions, o Options) (changes []Change, err error) {
	var before, after []namedValue
	err = catchFailure(func() { before, after = a.variables(), b.variables() })

	// Excuses is asked about whole variables below. The paths within a variable do not have its name.
	excuses := t.Excuses
	t.Excuses, t.ExcusesIn = nil, nil

	// A comparison starts at the roots, so each variable takes their place in turn.
	rootA, rootB := a.root, b.root
	defer func() { a.root, b.root = rootA, rootB }()
	for i := 0; i < min(len(before), len(after)) && err == nil; i++ {
		name := before[i].name
		var found TwinChanges
		a.root, b.root = before[i].value, after[i].value
		if found, err = CompareTwins(a, b, t, o); found.LayoutOnly {
			continue
		}
		if found.Differ() && excuses != nil && excuses(name) {
			continue
		}

		for _, c := range found.List {
			if c.Path != "" && c.Path[0] != '[' {
				c.Path = "." + c.Path
			}
			c.Path, c.Field = name+c.Path, name
			changes = append(changes, c)
		}
	}
	return changes, err
}

// variables returns a pointer to each of the user's package variables.
func (s *State) variables() (list []namedValue) {
	if s.variablesAt == 0 {
		return nil
	}
	s.begin(Options{})
	for _, v := range emptyIfNil(s.views.view(value{anyType, s.variablesAt}), view{form: listForm}).each {
		if s.types.isSet(v, "Ignored") || s.types.isSet(v, "Library") {
			continue
		}
		name := s.types.mustField(v, "Name", reflect.String)
		text := printable(string(s.mem.bytes(s.mem.word(name.at), s.mem.word(name.at+wordSize))))
		list = append(list, namedValue{text, s.types.dynamic(s.types.mustField(v, "Pointer", reflect.Interface))})
	}
	return list
}

// FindVariables prepares CompareVariables, for s and the states that are reopened from it. It reports whether there
// are any.
func (s *State) FindVariables() (found bool, err error) {
	s.begin(Options{Steps: openSteps})
	err = catchFailure(func() {
		s.variablesAt = s.findInterface(variablesType)
		found = len(s.variables()) > 0
	})
	return found, err
}

// findInterface returns the address of the package variable that is an interface with a value of the named type, or 0.
func (s *State) findInterface(typeName string) (found uint64) {
	typesEnd := s.mem.word(s.sections.module + s.program.release.TypesEnd*wordSize)
	for at := s.runtime.variablesStart(); at < s.sections.staticEnd && found == 0; at += wordSize {
		if t := s.mem.word(at); t >= s.sections.typesBase && t < typesEnd {
			_ = catchUnreadable(func() {
				if s.types.typeAt(t).name == typeName {
					found = at
				}
			})
		}
	}
	return found
}
