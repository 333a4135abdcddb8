package gostate

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
)

// State is the state of a Go program in one memory.
type State struct {
	reader
	release   goversion.Release
	typesBase uint64 // the address from which the names of types are counted
	types     map[uint64]*goType
	root      value // the result of New: a pointer
	// staticTypes, unless it is nil, has the types outside the heap. Reopened states share it.
	staticTypes map[uint64]*goType
	// rootAt is the address of the interface that holds root, variablesAt that of the one with the package variables,
	// and replyAt that of the one with the last reply. Each may be 0.
	rootAt, variablesAt, replyAt uint64

	program   *Program
	module    uint64 // the address of the runtime's moduledata
	readOnly  uint64 // where constants and the dictionaries of generic functions begin
	staticEnd uint64 // the variables of packages end here, and the heap follows
	functions map[uint64]string
	spans     []heapSpan // nil until they are needed
	// spanList is the address of the runtime's list of all spans, and spanCount its length. They are set with spans.
	spanList, spanCount uint64

	// These belong to the running operation.
	options  Options
	inlining int  // the nesting of inlineView
	matching bool // within matchText
	// peer is the version that the state is compared with, if that is another one.
	peer *Program
	// commonNames has one name for all that a field has in the two versions. It is set with peer.
	commonNames map[string]string
	// upgradeFrom is the old version. It is valid only with upgradeTo.
	upgradeFrom *Program
	// upgradeTo is the new version during CompareUpgrade, and otherwise nil.
	upgradeTo    *Program
	declarations map[*goType]*typeDeclarations
	twins        *twinRules // nil except during CompareTwins
}

// openSteps bounds the work of Open. It allows for a search through the code's tables of a very large module.
const openSteps = 50_000_000

// Open finds the state in the memory of one of the program's instances. It returns an ErrUnknownLayout if that fails,
// or if a known value does not read as it should.
func (p *Program) Open(m Memory) (*State, error) {
	s := &State{memory: m, cache: map[uint64]*cachedPage{}, types: map[uint64]*goType{}}
	s.release = p.release
	s.program, s.functions = p, map[uint64]string{}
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

// findRoot searches the program's variables for the anchor of package guest: an interface that holds its sample, and
// then one that holds the state.
func (s *State) findRoot(p *Program) {
	module := s.findModuleData()
	bounds := func(word uint64) (from, to uint64) {
		return s.word(module + word*wordSize), s.word(module + (word+1)*wordSize)
	}
	s.typesBase = s.word(module + moduleTypes*wordSize)
	typesEnd := s.word(module + s.release.TypesEnd*wordSize)

	s.module = module
	s.readOnly = s.word(module + s.release.ReadOnly*wordSize)
	_, s.staticEnd = bounds(moduleVariables)

	var candidates []value
	for at, end := bounds(moduleVariables); at < end; at += wordSize {
		if t := s.word(at); t < s.typesBase || t >= typesEnd {
			continue
		}

		// Many other variables point to the same section, such as strings.
		var v value
		var pkg string
		_ = catchUnreadable(func() {
			if v = s.dynamic(value{anyType, at}); v.t.kind == reflect.Pointer && s.word(v.at) != 0 {
				pkg = s.packageOf(s.elem(v.t))
			}
		})

		switch {
		case strings.HasSuffix(pkg, guestPackage) && v.t.name == sampleType:
			s.checkSample(v)
			s.rootAt = at + anyType.size
			if s.root = s.dynamic(value{anyType, s.rootAt}); s.root.t == nil {
				fail("the program has no state yet")
			}
			return
		case slices.Contains(p.packages, pkg) && s.isBaseline(at+anyType.size):
			candidates = append(candidates, v)
		}
	}

	// Release 0.4.0 has no anchor. It keeps the state in an interface, which a pointer to its baseline follows. If a
	// variable of the user's looks the same, there is no way to tell.
	if len(candidates) != 1 {
		fail("%d variables look like its state", len(candidates))
	}
	s.root = candidates[0]
}

// findModuleData returns the address of the runtime's moduledata. That begins with the addresses of the header of the
// function table, and of the functions' names.
func (s *State) findModuleData() uint64 {
	const (
		magic       = "\xf1\xff\xff\xff\x00\x00\x01\x08" // an abi.PCLnTabMagic, padding, and sizes of opcodes and pointers
		namesOffset = 32
	)
	// A library's constant may equal the magic, and comes first.
	for header := s.search(0, []byte(magic)); header != 0; header = s.search(header+wordSize, []byte(magic)) {
		start := binary.LittleEndian.AppendUint64(nil, header)
		start = binary.LittleEndian.AppendUint64(start, header+s.word(header+namesOffset))
		if module := s.search(header, start); module != 0 {
			return module
		}
	}
	fail("the memory has no tables of the Go runtime")
	return 0
}

// staticBytes bounds the search for the runtime's tables, which precede the heap.
const staticBytes = 256 << 20

// search returns the first aligned address from the given one at which the memory holds pattern, or 0.
func (s *State) search(from uint64, pattern []byte) uint64 {
	end := min(s.size(), staticBytes)
	for at := from; at+uint64(len(pattern)) <= end; {
		rest := s.rest(at)
		i := bytes.Index(rest, pattern[:wordSize]) // an aligned word lies within one page
		if i < 0 {
			at += uint64(len(rest))
			continue
		}

		at += uint64(i)
		fits := at%wordSize == 0 && at+uint64(len(pattern)) <= end
		if fits && bytes.Equal(s.bytes(at, uint64(len(pattern))), pattern) {
			return at
		}
		at++
	}
	return 0
}

// isBaseline reports whether the variable at an address points to three slices, as a state.Baseline of 0.4.0 has.
func (s *State) isBaseline(at uint64) bool {
	return catchUnreadable(func() {
		baseline := s.word(at)
		if baseline < s.typesBase {
			fail("no pointer")
		}
		for i := range uint64(3) {
			slice := baseline + i*3*wordSize
			data, length, capacity := s.word(slice), s.word(slice+wordSize), s.word(slice+2*wordSize)
			if s.check(data, capacity, 1); length > capacity || data == 0 && capacity > 0 {
				fail("no slice")
			}
		}
	}) == ""
}

// The sample of package guest (anchor.go there), and how it must read. Modules keep their sample for ever: a new one
// needs a new name.
const (
	guestPackage = "/lockstep_main/guest"
	sampleType   = "*guest.sample1"
	sampleText   = `{Small: {"a": -1}, Large: {0: 0, 1: 1, 2: 4, 3: 9, 4: 16, 5: 25, 6: 36, 7: 49, 8: 64}, ` +
		`Boxed: [uint16(7), *guest.point{X: 1.5}, "text"], Err: error("failed"), Time: 2001-09-09T01:46:40.000000005Z, ` +
		`Shared: {"k": 2}, Queue: [2, 3]}`
)

func (s *State) checkSample(sample value) {
	if got := s.inline(sample, keyLimits); got != sampleText {
		fail("a known value reads as %s", got)
	}
}
