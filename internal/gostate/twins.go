package gostate

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
)

// TwinOptions say what may differ between two instances of one module that have received the same calls.
type TwinOptions struct {
	// Local has the fields that are not compared, unless WithLocal is set. It must be the same for all comparisons of a
	// state, and of those that are reopened from it.
	Local     []metadata.Field
	WithLocal bool
	// Rehashed is set if the seeds of hash/maphash differ, and so the buckets of the program's own hash tables.
	Rehashed bool
	// IgnoreLayout saves the search for changes of layout, for a caller that has seen one.
	IgnoreLayout bool
}

// TwinChanges are the differences between twins.
type TwinChanges struct {
	Changes
	// LayoutOnly is set if there are changes, but none in an element or its order (layout.go).
	LayoutOnly bool
	// LayoutToo is set if there are changes of layout besides those listed. It is false with IgnoreLayout.
	LayoutToo bool
	// Telemetry has the libraries whose insides were left out (telemetry.go).
	Telemetry []string
}

// twinRules are the rules of a running CompareTwins.
type twinRules struct {
	TwinOptions
	// elementsOnly is set in the second pass, which ignores layout.
	elementsOnly bool
	// heaps has those that were seen in either pass, and heapPlaces the indices of their elements.
	heaps      map[heapElement]bool
	heapPlaces map[heapElement]int64
	telemetry  []string
}

// CompareTwins is like Compare for the whole states of twins. If any element differs, it lists no changes of layout.
func CompareTwins(a, b *State, t TwinOptions, o Options) (found TwinChanges, _ error) {
	rules := &twinRules{TwinOptions: t, elementsOnly: t.IgnoreLayout, heaps: map[heapElement]bool{},
		heapPlaces: map[heapElement]int64{}}
	defer func() { found.Telemetry = rules.telemetry }()
	pass := func() (Changes, error) {
		c := newComparison(a, b, false)
		c.twins = rules
		return c.complete(nil, o)
	}

	all, err := pass()
	if err != nil || len(all.List) == 0 {
		return TwinChanges{Changes: all}, err
	}

	// Only a pass through all of a state finds the types of the elements of its heaps, so IgnoreLayout needs both too.
	rules.elementsOnly = true
	elements, err := pass()
	if elements.Steps += all.Steps; len(elements.List) == 0 {
		if t.IgnoreLayout {
			return TwinChanges{Changes: elements}, err
		}
		elements.List, elements.More = all.List, all.More
		return TwinChanges{Changes: elements, LayoutOnly: true}, err
	}
	count := func(c *Changes) uint64 { return uint64(len(c.List)) + c.More }
	return TwinChanges{Changes: elements, LayoutToo: count(&all) > count(&elements)}, err
}

// ignoresLayout reports whether this is the second pass of CompareTwins.
func (s *State) ignoresLayout() bool { return s.twins != nil && s.twins.elementsOnly }

// twinView returns the view of a value that is neither well known, nor a pointer or an interface.
func (s *State) twinView(v value) view {
	if w, ok := s.containerView(v); ok {
		return w
	}

	w := s.plainView(v)
	w.plain = v.t
	if w.form != recordForm {
		return w
	}
	if h := s.shapeOf(v.t).heapField; h != nil {
		s.exposeHeap(w.fields, h)
	}
	if !s.twins.WithLocal {
		w.fields = slices.DeleteFunc(w.fields, func(f namedValue) bool { return s.isLocal(v.t, f.name) })
	}
	if s.twins.elementsOnly {
		s.removeLayout(v, &w)
	}
	return w
}

// isLocal reports whether a //lockstep:local excuses a field of t.
func (s *State) isLocal(t *goType, field string) bool {
	return t.at != 0 && slices.ContainsFunc(s.twins.Local, func(l metadata.Field) bool {
		return l.Name == field && s.isStructOf(t, l)
	})
}

// isStructOf reports whether t is the struct that declares f.
func (s *State) isStructOf(t *goType, f metadata.Field) bool {
	if !slices.EqualFunc(t.fields, f.Struct, func(field structField, name string) bool { return field.name == name }) {
		return false
	}

	// A struct without a name has a package only through its unexported fields.
	if strings.HasPrefix(t.name, "struct {") {
		return f.Type == "" && (t.pkg == "" || importPath(t.pkg) == f.Package)
	}
	name, _, _ := strings.Cut(t.name, "[")
	_, name, _ = strings.Cut(name, ".")
	return name == f.Type && importPath(s.packageOf(t)) == f.Package
}

// Reopen is like Open for the memory of another instance of the same module. It saves the search for the state, which
// takes much longer than a comparison of small states.
func (s *State) Reopen(m Memory) (*State, error) {
	if s.rootAt == 0 {
		return s.program.Open(m)
	}

	// The types that package reflect makes lie in the heap, at addresses that depend on the instance.
	maps.DeleteFunc(s.types, func(at uint64, _ *goType) bool { return at >= s.staticEnd })
	other := &State{reader: reader{memory: m, cache: map[uint64]*cachedPage{}}, release: s.release,
		typesBase: s.typesBase, types: map[uint64]*goType{}, staticTypes: s.types, program: s.program, module: s.module,
		staticEnd: s.staticEnd, functions: s.functions, rootAt: s.rootAt, variablesAt: s.variablesAt}
	other.begin(Options{})
	err := catchFailure(func() {
		if other.root = other.dynamic(value{anyType, s.rootAt}); other.root.t == nil {
			fail("the program has no state yet")
		}
	})
	return other, err
}

// variablesType is the type of the value by which a module for twins shows its package variables.
const variablesType = "*[]state.Variable"

// CompareVariables is like CompareTwins for the user's package variables, except those that //lockstep:ignore
// names. Only a module for twins shows them. Each change has the variable's name as its Field.
func CompareVariables(a, b *State, t TwinOptions, o Options) (changes []Change, err error) {
	var before, after []namedValue
	err = catchFailure(func() { before, after = a.variables(), b.variables() })

	rootA, rootB := a.root, b.root
	defer func() { a.root, b.root = rootA, rootB }()
	for i := 0; i < min(len(before), len(after)) && err == nil; i++ {
		name := before[i].name
		var found TwinChanges
		a.root, b.root = before[i].value, after[i].value
		if found, err = CompareTwins(a, b, t, o); found.LayoutOnly {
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
	for _, v := range emptyIfNil(s.view(value{anyType, s.variablesAt}), view{form: listForm}).each {
		if s.isSet(v, "Ignored") || s.isSet(v, "Library") {
			continue
		}
		name := s.mustField(v, "Name", reflect.String)
		list = append(list, namedValue{printable(string(s.bytes(s.word(name.at), s.word(name.at+wordSize)))),
			s.dynamic(s.mustField(v, "Pointer", reflect.Interface))})
	}
	return list
}

// FindVariables prepares CompareVariables, for s and the states that are reopened from it. It reports whether there
// are any.
func (s *State) FindVariables() (found bool, err error) {
	s.begin(Options{Steps: openSteps})
	err = catchFailure(func() {
		typesEnd := s.word(s.module + s.release.TypesEnd*wordSize)
		for at := s.word(s.module + moduleVariables*wordSize); at < s.staticEnd && s.variablesAt == 0; at += wordSize {
			if t := s.word(at); t >= s.typesBase && t < typesEnd {
				_ = catchUnreadable(func() {
					if s.typeAt(t).name == variablesType {
						s.variablesAt = at
					}
				})
			}
		}
		found = len(s.variables()) > 0
	})
	return found, err
}
