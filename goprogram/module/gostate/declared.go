package gostate

import (
	"cmp"
	"encoding/binary"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// This file finds the losses that a program declares for its upgrades. It follows the manual, and shares no code with
// the package that saves a state.

// Declaration says why an upgrade need not keep a value.
type Declaration string

const (
	// Tagged is a field with the tag lockstep:"-".
	Tagged Declaration = "tagged"
	// Dropped is a field that a //lockstep:drop names.
	Dropped Declaration = "dropped"
	// Hooked is a part of a value that has a marshaler, which may omit fields and rebuild others in another form.
	Hooked Declaration = "hook"
	// Metric is a part of a library's metric, which may start again.
	Metric Declaration = "metric"
)

// The flags of an abi.Name.
const (
	nameHasTag   = 1 << 1
	nameEmbedded = 1 << 3
)

// typeDeclarations is what a type declares.
type typeDeclarations struct {
	fields map[string]Declaration
	// hook is set for a type whose marshaler may lose data. ownHook is set if that is the user's. Only then does
	// sharing count: a library's hook may split objects, as decimals share digits that never change.
	hook, ownHook bool
	// accepted is set if a //lockstep:drop names the marshaler.
	accepted bool
	metric   bool
}

// marshalerPairs are in the order in which an upgrade prefers them.
var marshalerPairs = [][2]string{{"MarshalBinary", "UnmarshalBinary"}, {"GobEncode", "GobDecode"},
	{"MarshalText", "UnmarshalText"}}

// isOwn reports whether one of the user's packages declares t.
func (s *State) isOwn(t *goType) bool {
	path := importPath(s.packageOf(t))
	if s.program.HasDeclarations() || s.upgradeTo == nil {
		return slices.Contains(s.program.own, path)
	}

	// A module of release 0.5.0 does not list them. Its own package is its last, and may have moved since.
	packages := s.program.packages
	return slices.Contains(s.upgradeTo.own, path) || len(packages) > 0 && path == packages[len(packages)-1]
}

// declarationsOf returns what t declares. The directives are those of the new version.
func (s *State) declarationsOf(t *goType) *typeDeclarations {
	if t.at == 0 { // a stand-in
		return &typeDeclarations{}
	}
	if d := s.declarations[t]; d != nil {
		return d
	}

	d := &typeDeclarations{fields: map[string]Declaration{}}
	for i, f := range t.fields {
		if tag, _ := s.fieldDetails(t, i); reflect.StructTag(tag).Get("lockstep") == "-" {
			d.fields[f.name] = Tagged
		} else if s.drops(t, f.name) {
			d.fields[f.name] = Dropped
		}
	}

	// MarshalText is mostly meant for messages, so the user's own is no licence to lose data.
	own := s.isOwn(t)
	for _, pair := range marshalerPairs {
		if s.declaresPair(t, pair[0], pair[1]) {
			d.accepted = s.drops(t, pair[0])
			d.hook = pair[0] != "MarshalText" || !own || d.accepted
			d.ownHook = own
			break
		}
	}
	d.metric = !own && s.isMetricType(t)
	s.declarations[t] = d
	return d
}

// declarationOf returns what is declared for a field of a record, or "". Outside an upgrade, nothing is.
func (s *State) declarationOf(record view, field string) Declaration {
	if s.upgradeTo == nil || record.plain == nil {
		return ""
	}
	return s.declarationsOf(record.plain).fields[field]
}

// drops reports whether a //lockstep:drop names a field or method of t.
//
// The memory has no name for an unnamed struct, so any directive that ends in the field's name counts for it. That errs
// towards a declared loss.
func (s *State) drops(t *goType, field string) bool {
	path := importPath(cmp.Or(s.packageOf(t), t.pkg))
	name, _, _ := strings.Cut(t.name, "[")
	_, name, _ = strings.Cut(name, ".")
	unnamed := strings.HasPrefix(t.name, "struct {") // it is called after the field that holds it
	return slices.ContainsFunc(s.upgradeTo.droppedFor(s.program, path), func(dropped string) bool {
		dropped = s.upgradeFrom.withoutValuesMark(dropped)
		return dropped == name+"."+field || dropped == name+".*" || unnamed && strings.HasSuffix(dropped, "."+field)
	})
}

// withoutValuesMark returns TYPE.FIELD for the name that lets the migrations from p's version empty that field, and any
// other name as it is.
func (p *Program) withoutValuesMark(name string) string {
	return strings.TrimSuffix(name, ".values@"+strconv.Itoa(p.stateVersion))
}

// droppedFor returns the names of p's //lockstep:drop directives that apply to a package of the version from. path is
// "" if the package is not known.
func (p *Program) droppedFor(from *Program, path string) []string {
	// Versions may lie in different directories, so a package that is gone may be any that is new.
	isGone := slices.Contains(from.packages, path) && !slices.Contains(p.packages, path)

	names := slices.Clone(p.dropped)
	for scope, scoped := range p.droppedIn {
		if scope == path || path == "" || isGone && !slices.Contains(from.packages, scope) {
			names = append(names, scoped...)
		}
	}
	return names
}

// fieldDetails returns the tag of the i-th field of a struct, and whether it is embedded.
func (s *State) fieldDetails(t *goType, i int) (tag string, embedded bool) {
	at := s.word(s.part(t, 1) + uint64(i)*fieldBytes)
	flags := s.uint(at, 1)
	if flags&nameHasTag == 0 {
		return "", flags&nameEmbedded != 0
	}

	// The tag follows the name, each after its length.
	sized := func(at uint64) (data, n uint64) {
		n, width := binary.Uvarint(s.bytes(at, 3))
		if width <= 0 {
			fail("no name at %#x", at)
		}
		return at + uint64(width), n
	}
	name, nameBytes := sized(at + 1)
	return string(s.bytes(sized(name + nameBytes))), flags&nameEmbedded != 0
}

// declaresPair reports whether t or its pointer type has two methods, and no embedded field has them.
func (s *State) declaresPair(t *goType, first, second string) bool {
	has := func(t *goType) bool {
		methods := s.methodsOf(t)
		return slices.Contains(methods, first) && slices.Contains(methods, second)
	}
	if !has(t) {
		return false
	}
	for i, f := range t.fields {
		if _, embedded := s.fieldDetails(t, i); embedded && has(s.typeAt(f.typeAt)) {
			return false
		}
	}
	return true
}

// methodsOf returns the names of the exported methods of a pointer type, or of the pointer to another type.
func (s *State) methodsOf(t *goType) (names []string) {
	const typePointerTo = 44                                   // in an abi.Type
	const exportedCount, methodsOffset, methodBytes = 6, 8, 16 // in an abi.UncommonType
	if offset := int32(s.uint(t.at+typePointerTo, 4)); t.kind != reflect.Pointer && offset > 0 {
		t = s.typeAt(s.typesBase + uint64(offset))
	}
	uncommon := s.uncommon(t)
	if uncommon == 0 {
		return nil
	}

	first := uncommon + s.uint(uncommon+methodsOffset, 4)
	for i := range s.uint(uncommon+exportedCount, 2) {
		if offset := int32(s.uint(first+i*methodBytes, 4)); offset > 0 {
			names = append(names, s.name(s.typesBase+uint64(offset)))
		}
	}
	return names
}
