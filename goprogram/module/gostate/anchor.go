package gostate

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// This file finds the state in a module's memory. Package guest, which runs inside the module, keeps an "anchor" among
// its package variables: an interface with a known sample value, followed by an interface with the state. If the sample
// reads as expected, this package has understood the memory layout of that version of Go.

// openSteps bounds the work of Open. It allows for a search through the code's tables of a very large module.
const openSteps = 50_000_000

// Open finds the state in the memory of one of the program's instances. It returns an ErrUnknownLayout if that fails,
// or if a known value does not read as it should.
func (p *Program) Open(m Memory) (*State, error) {
	s := newState(p, m)
	s.runtime.functions = map[uint64]string{}
	s.begin(Options{Steps: openSteps})

	var reason unreadable
	err := catchFailure(func() {
		reason = catchUnreadable(func() { s.findRoot(p) })
	})
	switch {
	case err == ErrTooLarge:
		return nil, fmt.Errorf("%w: the memory has no state of a Go program", ErrUnknownLayout)
	case err != nil:
		return nil, err
	case reason != "":
		return nil, fmt.Errorf("%w: %s, in a program built with %s", ErrUnknownLayout, reason, printable(p.version))
	}
	return s, nil
}

// The words of a runtime.moduledata that give the bounds of the zero-initialized variables, and the start of the types.
const (
	moduleVariables = 28
	moduleTypes     = 37
)

// findRoot sets the sections and the root of s. It scans the package variables for the anchor.
func (s *State) findRoot(p *Program) {
	module := s.runtime.findModuleData()
	bounds := func(word uint64) (from, to uint64) {
		return s.mem.word(module + word*wordSize), s.mem.word(module + (word+1)*wordSize)
	}
	s.sections.typesBase = s.mem.word(module + moduleTypes*wordSize)
	typesEnd := s.mem.word(module + p.release.TypesEnd*wordSize)

	s.sections.module = module
	s.sections.readOnly = s.mem.word(module + p.release.ReadOnly*wordSize)
	_, s.sections.staticEnd = bounds(moduleVariables)

	// The variable has no name in the memory, so each word that may be the type of an interface is tried.
	var candidates []value
	for at, end := bounds(moduleVariables); at < end; at += wordSize {
		if t := s.mem.word(at); t < s.sections.typesBase || t >= typesEnd {
			continue
		}

		// Many other variables point to the same section, such as strings. Most of those fail to read as an interface.
		var v value
		var pkg string
		_ = catchUnreadable(func() {
			if v = s.types.dynamic(value{anyType, at}); v.t.kind == reflect.Pointer && s.mem.word(v.at) != 0 {
				pkg = s.types.packageOf(s.types.elem(v.t))
			}
		})

		switch {
		case strings.HasSuffix(pkg, guestPackage) && v.t.name == sampleType:
			s.checkSample(v)
			s.rootAt = at + anyType.size
			if s.root = s.types.dynamic(value{anyType, s.rootAt}); s.root.t == nil {
				fail("the program has no state yet")
			}
			return
		case slices.Contains(p.packages, pkg) && s.isBaseline(at+anyType.size):
			candidates = append(candidates, v)
		}
	}

	// Release 0.4.0 has no anchor. It keeps the state in an interface, which a pointer to its baseline follows. If a
	// variable of the user's looks the same, the two cannot be told apart.
	if len(candidates) != 1 {
		fail("%d variables look like its state", len(candidates))
	}
	s.root = candidates[0]
}

// isBaseline reports whether the variable at an address points to three slices, as a state.Baseline of 0.4.0 has.
func (s *State) isBaseline(at uint64) bool {
	return catchUnreadable(func() {
		baseline := s.mem.word(at)
		if baseline < s.sections.typesBase {
			fail("no pointer")
		}
		for i := range uint64(3) {
			slice := baseline + i*3*wordSize
			data, length, capacity := s.mem.word(slice), s.mem.word(slice+wordSize), s.mem.word(slice+2*wordSize)
			if s.mem.check(data, capacity, 1); length > capacity || (data == 0 && capacity > 0) {
				fail("no slice")
			}
		}
	}) == ""
}

// These constants describe the sample of package guest (anchor.go there), and the text that it must read as. Modules
// that are already built keep their sample, so a changed sample needs a new type name.
const (
	guestPackage = "/lockstep_main/guest"
	sampleType   = "*guest.sample1"
	sampleText   = `{Small: {"a": -1}, Large: {0: 0, 1: 1, 2: 4, 3: 9, 4: 16, 5: 25, 6: 36, 7: 49, 8: 64}, ` +
		`Boxed: [uint16(7), *guest.point{X: 1.5}, "text"], Err: error("failed"), Time: 2001-09-09T01:46:40.000000005Z, ` +
		`Shared: {"k": 2}, Queue: [2, 3]}`
)

// checkSample fails unless the sample reads as sampleText.
func (s *State) checkSample(sample value) {
	if got := s.format.inline(sample, keyLimits); got != sampleText {
		fail("a known value reads as %s", got)
	}
}
