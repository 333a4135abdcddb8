package state

import (
	"reflect"
	"slices"
	"strings"
)

// A saved state names fields and hooks without their packages, but a //lockstep:drop may apply to one package only.
// This file finds the package of each name.

// member is a field, hook, variable or function that a program can drop.
type member struct {
	// pkg is the path of its package in the new version. If it is "", the directives of all packages apply.
	pkg   string
	label string
}

// dropScopes relates the saved names to packages.
type dropScopes struct {
	savedStructs []string // annex.structs
	// loadedFrom has, for a field of the new version, the package of the saved field that is loaded into it.
	loadedFrom map[*field]string
	// unscoped is set if each directive applies to all packages.
	unscoped bool
	// dropNames caches dropName, which runs for each value that is refused.
	dropNames map[member]string
}

func (l *loader) findDropScopes() {
	// A source that release 0.6.0 has built may rely on that release's rule, and must still load its own state.
	l.dropScopes = dropScopes{savedStructs: l.ties.annex.structs, loadedFrom: map[*field]string{},
		dropNames: map[member]string{}, unscoped: !l.ties.annex.scoped && l.isSameSource()}
}

// drops reports whether the program accepts the loss of m.
func (v *converter) drops(m member) bool {
	for pkg, names := range v.config.DroppedIn {
		applies := pkg == m.pkg || m.pkg == "" || v.unscoped
		if applies && Drops(names, m.label) {
			return true
		}
	}
	return Drops(v.config.Dropped, m.label)
}

// savedPackage returns the package of the saved struct that c converts.
func (v *converter) savedPackage(c *conversion) string {
	if c.from.name == c.to.name || c.from.index >= len(v.savedStructs) {
		return c.to.pkg
	}

	// Another type has taken its place, as in a migration. The state has only the name of the old one's package.
	name, _, _ := strings.Cut(v.savedStructs[c.from.index], ".")
	var paths []string
	for path, other := range v.config.PackageNames {
		if other == name {
			paths = append(paths, path)
		}
	}
	switch {
	case len(paths) == 0 || slices.Contains(paths, c.to.pkg):
		return c.to.pkg
	case len(paths) == 1:
		return paths[0]
	}
	return ""
}

// beingRead returns the saved field that is being read, which has this label.
func (l *loader) beingRead(label string) member { return member{l.loadedFrom[l.field], label} }

// membersOf returns what the program has to drop to accept a loss.
func (l *loader) membersOf(lost loss) []member {
	named := l.membersNamedBy(lost)
	i := slices.IndexFunc(l.ties.annex.omissions, func(o omission) bool { return o.detail == lost.detail })
	if i < 0 || !slices.ContainsFunc(named, func(m member) bool { return !l.drops(m) }) {
		return named
	}

	// The hook's name would also accept each field that it comes to omit later.
	field := l.ties.annex.omissions[i].field
	if l.config.PackageNames[field.pkg] == "" { // the package has moved
		field.pkg = ""
	}
	return []member{field}
}

// membersNamedBy returns the hooks, fields, variables or functions that the name of a loss stands for.
func (l *loader) membersNamedBy(lost loss) (members []member) {
	for _, hook := range l.ties.annex.lossyHooks {
		if hook.label == lost.name {
			members = append(members, hook)
		}
	}
	hasMoved := func(m member) bool { return l.config.PackageNames[m.pkg] == "" }
	if members != nil && !slices.ContainsFunc(members, hasMoved) {
		return members
	}

	// Without a record, it may belong to each type of that name.
	members = nil
	first, rest, _ := strings.Cut(lost.name, ".")
	for _, s := range l.typesNamed(first) {
		isHook := s.class.isMarshaled() && s.hookName() == lost.name
		isField := slices.ContainsFunc(fieldsOf(s.typ), func(f reflect.StructField) bool { return f.Name == rest })
		if lost.kind == other && !s.library && (isHook || isField) {
			members = append(members, member{s.pkg, lost.name})
		}
	}

	switch own := l.config.ownPackage(); {
	case members != nil:
		return members
	case first == l.config.PackageNames[own]: // a variable or function
		return []member{{own, lost.name}}
	}
	return []member{{label: lost.name}}
}

// aspectOf returns what the program has to drop to accept a change of a field's "order" or "constants". The field's own
// name would also let an upgrade discard its data. label is that of the old version.
func (l *loader) aspectOf(label, aspect string) member {
	if label == rootField.label {
		label = structName(l.plan.shapes[0].elem.typ)
	}
	m := member{label: l.currentLabel(label) + "." + aspect}

	typeName, _, _ := strings.Cut(m.label, ".")
	for _, s := range l.typesNamed(typeName) {
		switch {
		case s.library:
		case m.pkg != "" && m.pkg != s.pkg: // a label does not tell namesakes apart
			return member{label: m.label}
		default:
			m.pkg = s.pkg
		}
	}
	return m
}

// refuseAspect refuses an edit of the meaning of a field, unless the program accepts it.
func (e *edits) refuseAspect(m member, text string) {
	if e.drops(m) {
		return
	}
	known := len(e.reasons)
	e.refuseEdit(m, text)
	if len(e.reasons) > known {
		e.reasons[known].drop = e.dropName(m)
	}
}

// dropName returns the name that drops m in a directive of the program's own package. It has the path of m's package
// if the label alone may mean another type.
func (l *loader) dropName(m member) string {
	own := l.config.ownPackage()
	if m.pkg == "" || m.pkg == own {
		return m.label
	}

	if name, known := l.dropNames[m]; known {
		return name
	}

	l.dropNames[m] = m.label
	typeName, _, _ := strings.Cut(m.label, ".")
	hasNamesake := slices.ContainsFunc(l.typesNamed(typeName), func(s *shape) bool { return s.pkg != m.pkg && !s.library })
	if hasNamesake || l.drops(member{label: m.label}) {
		l.dropNames[m] = m.pkg + "." + m.label
	}
	return l.dropNames[m]
}

// typesNamed returns the new version's shapes whose types have this name, in any package.
func (l *loader) typesNamed(name string) (shapes []*shape) {
	for _, s := range l.plan.shapes {
		if s.typ != nil && structName(s.typ) == name {
			shapes = append(shapes, s)
		}
	}
	return shapes
}

func (c *Config) ownPackage() string { return c.Packages[len(c.Packages)-1] }
