package gostate

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// This file finds the losses that a program declares for its upgrades, by tags, directives and marshalers. It follows
// the manual, and shares no code with the package that saves a state.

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

// declarationReader finds which types are the user's, and which of their values an upgrade is allowed to lose.
type declarationReader struct {
	types   *typeReader
	program *Program

	// upgradeFrom is the old version. It is valid only with upgradeTo.
	upgradeFrom *Program
	// upgradeTo is the new version during CompareUpgrade, and otherwise nil.
	upgradeTo *Program
	// cache has the results of declarationsOf. It is valid only with upgradeTo.
	cache map[*goType]*typeDeclarations
}

// beginUpgrade makes the running operation a comparison across an upgrade.
func (r *declarationReader) beginUpgrade(from, to *Program) {
	r.upgradeFrom = from
	r.upgradeTo = to
	r.cache = map[*goType]*typeDeclarations{}
}

// typeDeclarations has the losses that are declared for the values of one type.
type typeDeclarations struct {
	// fields has the declaration of each field that is tagged or dropped, by name.
	fields map[string]Declaration
	// hook is set if an upgrade saves the type through a marshaler, which may lose data.
	hook bool
	// ownHook is set if the marshaler is the user's. Only then is sharing compared: a library's hook may split shared
	// objects, such as the digits of decimals, which never change.
	ownHook bool
	// accepted is set if a //lockstep:drop names the marshaler.
	accepted bool
	// metric is set if the type is a library's metric.
	metric bool
}

// marshalerPairs has the names of each kind of marshaler and unmarshaler, in the order in which an upgrade prefers
// them.
var marshalerPairs = [][2]string{{"MarshalBinary", "UnmarshalBinary"}, {"GobEncode", "GobDecode"},
	{"MarshalText", "UnmarshalText"}}

// isOwn reports whether one of the user's packages declares t.
func (r *declarationReader) isOwn(t *goType) bool {
	path := importPath(r.types.packageOf(t))
	if r.program.HasDeclarations() || r.upgradeTo == nil {
		return slices.Contains(r.program.own, path)
	}

	// A module of release 0.5.0 does not list the user's packages, so the new version's list counts. So does the old
	// module's last package, which is the built one, and may have moved since.
	packages := r.program.packages
	return slices.Contains(r.upgradeTo.own, path) || (len(packages) > 0 && path == packages[len(packages)-1])
}

// declarationsOf returns the losses that are declared for t. The directives come from the new version.
func (r *declarationReader) declarationsOf(t *goType) *typeDeclarations {
	if t.at == 0 { // a synthetic type, which has no descriptor
		return &typeDeclarations{}
	}
	if d := r.cache[t]; d != nil {
		return d
	}

	d := &typeDeclarations{fields: map[string]Declaration{}}
	for i, f := range t.fields {
		if tag, _ := r.types.fieldDetails(t, i); reflect.StructTag(tag).Get("lockstep") == "-" {
			d.fields[f.name] = Tagged
		} else if r.drops(t, f.name) {
			d.fields[f.name] = Dropped
		}
	}

	// MarshalText is mostly meant for messages, so the user's own MarshalText may lose data only if a directive names
	// it.
	own := r.isOwn(t)
	for _, pair := range marshalerPairs {
		if r.types.declaresPair(t, pair[0], pair[1]) {
			d.accepted = r.drops(t, pair[0])
			d.hook = pair[0] != "MarshalText" || !own || d.accepted
			d.ownHook = own
			break
		}
	}
	d.metric = !own && r.types.isMetricType(t)
	r.cache[t] = d
	return d
}

// declarationOf returns the declaration of a field of a record, or "". Outside an upgrade it is always "".
func (r *declarationReader) declarationOf(record view, field string) Declaration {
	if r.upgradeTo == nil || record.plainType == nil {
		return ""
	}
	return r.declarationsOf(record.plainType).fields[field]
}

// drops reports whether a //lockstep:drop names a field or method of t.
//
// The memory has no name for an unnamed struct, so any directive that ends in the field's name counts for it. An
// undeclared loss may so pass as declared.
func (r *declarationReader) drops(t *goType, field string) bool {
	path := importPath(cmp.Or(r.types.packageOf(t), t.pkg))
	name, _, _ := strings.Cut(t.name, "[")
	_, name, _ = strings.Cut(name, ".")
	unnamed := strings.HasPrefix(t.name, "struct {") // a directive names it by the field that holds it
	return slices.ContainsFunc(r.upgradeTo.droppedFor(r.program, path), func(dropped string) bool {
		dropped = r.upgradeFrom.withoutValuesMark(dropped)
		return dropped == name+"."+field || dropped == name+".*" || unnamed && strings.HasSuffix(dropped, "."+field)
	})
}

// withoutValuesMark turns the name "TYPE.FIELD.values@N" into "TYPE.FIELD", if N is p's state version. Such a name lets
// the migrations from that version empty the field. Any other name is returned as it is.
func (p *Program) withoutValuesMark(name string) string {
	return strings.TrimSuffix(name, ".values@"+strconv.Itoa(p.stateVersion))
}

// droppedFor returns the names in p's //lockstep:drop directives that apply to the package at path in the version from.
// path is "" if the package is not known.
func (p *Program) droppedFor(from *Program, path string) []string {
	// The two versions may have different import paths. So a package that p no longer has may have become any package
	// that is new in p.
	isGone := slices.Contains(from.packages, path) && !slices.Contains(p.packages, path)

	names := slices.Clone(p.dropped)
	for scope, scoped := range p.droppedIn {
		if scope == path || path == "" || isGone && !slices.Contains(from.packages, scope) {
			names = append(names, scoped...)
		}
	}
	return names
}
