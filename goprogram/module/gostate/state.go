package gostate

import (
	"cmp"
	"maps"
)

// State is the state of a Go program in one memory.
//
// It holds one component for each job, connects them (newState), and resets them for each operation (begin). The
// components point to each other, so a State must not be copied.
type State struct {
	program *Program
	// root is the result of the program's New: a pointer. CompareReplies and CompareVariables swap it temporarily.
	root value
	// rootAt is the address of the interface that holds root, or 0 in a module of release 0.4.0.
	rootAt uint64
	// variablesAt is the address of the interface that lists the package variables, or 0. FindVariables sets it.
	variablesAt uint64
	// replyAt is the address of the interface that holds the last reply, or 0. FindReply sets it.
	replyAt uint64
	// options are the options of the running operation.
	options Options

	// These components read the memory, and decode the data structures of Go and of libraries.
	mem        reader
	sections   sections
	runtime    runtimeReader
	types      typeReader
	containers containerReader

	// These components answer questions about types and their fields.
	declared declarationReader
	renames  renameTable
	shapes   shapeClassifier

	// These components turn values into views.
	views     viewer
	libraries libraryViewer
	twinViews twinViewer

	// These components turn values into text, and use that text to find and to match items.
	scalars scalarFormatter
	format  formatter
	finder  pathFinder
	matcher matcher
}

// newState returns a State with connected components. The caller must still set its sections and its root.
func newState(p *Program, m Memory) *State {
	s := &State{program: p}
	mem, types := &s.mem, &s.types

	s.mem = reader{memory: m, cache: map[uint64]*cachedPage{}}
	s.runtime = runtimeReader{mem: mem, sections: &s.sections}
	s.types = typeReader{mem: mem, sections: &s.sections, mapWords: p.release.MapWords, cache: map[uint64]*goType{}}
	s.containers = containerReader{mem: mem, types: types}

	s.declared = declarationReader{types: types, program: p}
	s.renames = renameTable{program: p}
	s.shapes = shapeClassifier{types: types, declared: &s.declared, program: p}

	s.views = viewer{mem: mem, runtime: &s.runtime, types: types, containers: &s.containers, libraries: &s.libraries,
		twinViews: &s.twinViews, scalars: &s.scalars}
	s.libraries = libraryViewer{mem: mem, sections: &s.sections, runtime: &s.runtime, types: types,
		containers: &s.containers, views: &s.views, scalars: &s.scalars, format: &s.format}
	s.twinViews = twinViewer{mem: mem, types: types, containers: &s.containers, shapes: &s.shapes, views: &s.views,
		scalars: &s.scalars, format: &s.format}

	s.scalars = scalarFormatter{mem: mem, types: types, enums: p.enums}
	s.format = formatter{mem: mem, declared: &s.declared, renames: &s.renames, views: &s.views, scalars: &s.scalars}
	s.finder = pathFinder{types: types, renames: &s.renames, views: &s.views, format: &s.format}
	s.matcher = matcher{mem: mem, format: &s.format}
	return s
}

// begin starts an operation. It gives the components their options, and clears the settings of the last operation.
func (s *State) begin(o Options) {
	o.Values = cmp.Or(o.Values, defaultValues)
	s.options = o
	s.mem.begin(cmp.Or(o.Steps, defaultSteps), o.KeepPages)
	s.views.familiar = o.Familiar
	s.scalars.day = o.Day

	s.views.matching = false
	s.declared.upgradeTo = nil
	s.renames.peer = nil
	s.setTwinRules(nil)
}

// setTwinRules makes the running operation a comparison of twins. With nil rules, it is any other operation.
func (s *State) setTwinRules(rules *twinRules) {
	s.twinViews.rules = rules
	s.shapes.local = nil
	if rules != nil {
		s.shapes.local = rules.Local
	}
}

// Reopen is like Open for the memory of another instance of the same module. It saves the search for the state, which
// takes much longer than a comparison of small states.
func (s *State) Reopen(m Memory) (*State, error) {
	if s.rootAt == 0 {
		return s.program.Open(m)
	}

	// The types that package reflect makes lie in the heap, at addresses that depend on the instance.
	maps.DeleteFunc(s.types.cache, func(at uint64, _ *goType) bool { return at >= s.sections.staticEnd })

	other := newState(s.program, m)
	other.sections = s.sections
	other.types.staticCache = s.types.cache
	other.runtime.functions = s.runtime.functions
	other.rootAt = s.rootAt
	other.variablesAt = s.variablesAt
	other.replyAt = s.replyAt

	other.begin(Options{})
	err := catchFailure(func() {
		if other.root = other.types.dynamic(value{anyType, s.rootAt}); other.root.t == nil {
			fail("the program has no state yet")
		}
	})
	return other, err
}
