package state

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// changedStruct is a struct inside the state with fields that are retyped or removed.
type changedStruct struct {
	*conversion
	refused map[*field]bool // of the saved struct
}

// adviseMigration notes that a migration could read the saved field f, which c cannot load. That is the struct's own
// migration if it can have one, and otherwise the state's.
func (l *loader) adviseMigration(c *conversion, f *field) {
	if c.oldOf != nil {
		c = c.oldOf
	}
	isCopy := l.standIns != nil && c.migration == nil && c.from.name != c.to.name // as the type jobV1 is
	isState := c.from == l.saved[0].elem
	if isState || isCopy || c.to.library || c.to.typ.Name() == "" {
		l.outdated[c.from] = true
		l.needsMigration()
		return
	}

	i := slices.IndexFunc(l.changedStructs, func(s *changedStruct) bool {
		return s.to.name == c.to.name && s.to.pkg == c.to.pkg // the instances of a generic type share a migration
	})
	if i < 0 {
		i = len(l.changedStructs)
		l.changedStructs = append(l.changedStructs, &changedStruct{conversion: c, refused: map[*field]bool{}})
	}
	l.changedStructs[i].refused[f] = true
}

// adviseAliases notes an alias for each of the user's names in a saved type that the new version does not declare.
func (l *loader) adviseAliases(typ string) {
	mapNames(typ, func(name string) string {
		path, short := splitName(name)
		alias := "type " + short + " = NEWTYPE"
		if path != "" {
			alias += " // in " + path
		}

		isEditable := short != name && (path == "" || slices.Contains(l.config.Packages, path))
		isMissing := !strings.Contains(typ, name+"[") && l.plan.savedType(name) == nil
		if isEditable && isMissing && !slices.Contains(l.aliases, alias) {
			l.aliases = append(l.aliases, alias)
		}
		return name
	})
}

// migrationAdvice returns the migrations that would read the refused fields, as Go source with "; " between its lines.
func (l *loader) migrationAdvice() advice {
	maps.DeleteFunc(l.migrated, func(_ *field, helps bool) bool { return !helps })
	if len(l.migrated) == 0 && len(l.changedStructs) == 0 {
		return l.edits.advice()
	}

	d := newDeclarer(l)
	var lines []string
	for _, s := range l.changedStructs {
		lines = append(lines, d.nestedMigration(s)...)
	}
	if len(l.migrated) > 0 {
		lines = append(lines, d.stateMigration()...)
	}
	for i := 0; i < len(d.queue); i++ {
		lines = append(lines, d.oldType(d.queue[i]))
	}
	return d.advice("convert the old values", lines)
}

// advice returns the advice to paste the lines, and to do the task in them. An alias is shorter, so it comes first.
func (d *declarer) advice(task string, lines []string) advice {
	text := "To keep the data, "
	if len(d.aliases) > 0 {
		text += "leave an alias for a renamed or moved type, with its new name as NEWTYPE: " +
			strings.Join(d.aliases, "; ") + ". For any other change, "
	}

	text += "add this code, and " + task + " in it"
	for _, name := range d.extended {
		text += fmt.Sprintf(". %s has a migration from version %d already, so add what is missing to that one", name,
			d.savedVersion)
	}
	return advice{text: text + ": ", types: strings.Join(lines, "; ")}
}

// oldType returns the declaration of a renamed struct. It embeds the interfaces that hold it, to have their methods.
func (d *declarer) oldType(s *shape) string {
	text := strings.TrimSuffix(d.structure(s, nil), " }")
	for _, t := range s.interfaces {
		embedded := d.source(t.String())
		switch field := " " + t.Name() + " " + embedded; {
		case strings.Contains(text+";", field+";"): // a decorator has that field already
			text = strings.TrimSuffix(strings.Replace(text+";", field+";", " "+embedded+";", 1), ";")
		case strings.HasSuffix(text, "{ "):
			text += embedded
		default:
			text += "; " + embedded
		}
	}
	return "type " + d.oldName(s.name) + " " + text + " }"
}

// nestedMigration returns the lines of a migration for the refused fields, and for those that it has already.
func (d *declarer) nestedMigration(s *changedStruct) []string {
	old := d.structure(s.from, func(f *field) bool {
		return s.refused[f] || (s.migration != nil && d.plan.oldShape(s.migration, s.from).target(s.from, f) != nil)
	})
	return d.method(s.to, old, "convert old", nil)
}

func (d *declarer) stateMigration() []string {
	name := fmt.Sprint("v", d.savedVersion)
	declaration := "type " + name + " " + d.rootType(d.saved[0].elem)
	d.keepPairs()
	return append(d.method(d.plan.shapes[0].elem, name, "convert old", d.pairs), declaration)
}

// keepPairs adds the pairs that the program has already, unless d.pairs replaces them.
func (d *declarer) keepPairs() {
	if d.migration == nil {
		return
	}
	for _, old := range slices.Sorted(maps.Keys(d.migration.oldTypes)) {
		if !slices.ContainsFunc(d.pairs, func(pair string) bool { return strings.HasPrefix(pair, old+"=") }) {
			d.pairs = append(d.pairs, old+"="+reflect.TypeOf(d.migration.oldTypes[old]).Elem().Name())
		}
	}
}

// hasMigration reports whether a type of the new version has a migration from the saved version.
func (l *loader) hasMigration(s *shape) bool {
	if s.typ == l.plan.shapes[0].elem.typ {
		return l.migration != nil && l.migration.method != nil
	}
	return l.migrations.of(s.typ) != nil
}

// method returns the lines of a migration with its directive. It panics with its task until it is edited, and so loses
// nothing.
func (d *declarer) method(receiver *shape, old, task string, pairs []string) []string {
	directive := strings.Join(append([]string{fmt.Sprint("//lockstep:migrate ", d.savedVersion)}, pairs...), " ")

	typeName := structName(receiver.typ)
	if d.hasMigration(receiver) {
		d.extended = append(d.extended, typeName)
	}

	variable := string(unicode.ToLower([]rune(typeName + "s")[0]))
	if !unicode.IsLetter([]rune(variable)[0]) {
		variable = "s"
	}
	if isGeneric(receiver.typ) {
		typeName += "[" + strings.Repeat("_, ", typeArguments(receiver.typ.Name())-1) + "_]"
	}

	// The type may still have the migration from an earlier version.
	name := "migrate"
	if d.savedVersion > 1 {
		name = fmt.Sprint("migrateV", d.savedVersion)
	}
	return []string{directive,
		fmt.Sprintf(`func (%s *%s) %s(old *%s) error { panic(%q) }`, variable, typeName, name, old, task)}
}

// typeArguments returns the number of type arguments in the name of a generic type's instance.
func typeArguments(name string) int {
	n, depth := 1, 0
	for _, c := range name {
		switch {
		case strings.ContainsRune("[({", c):
			depth++
		case strings.ContainsRune("])}", c):
			depth--
		case c == ',' && depth == 1:
			n++
		}
	}
	return n
}

// declarer writes the saved types as Go source, on one line.
type declarer struct {
	*loader
	// qualifier begins the names of the program's own types, as reflect prints them.
	qualifier string
	// renamed has the user's structs that need a declaration under another name, by their names.
	renamed map[string]*shape
	queue   []*shape // those of renamed that the text mentions
	pairs   []string // OLD=TYPE for those that interfaces hold
	depth   int
	// extended names the receivers in the text that have a migration from the saved version already.
	extended []string
}

func newDeclarer(l *loader) *declarer {
	qualifier, _, _ := strings.Cut(strings.TrimPrefix(l.saved[0].name, "*"), ".")
	d := &declarer{loader: l, qualifier: qualifier + ".", renamed: map[string]*shape{}}

	// A struct that reaches an outdated one is outdated too. The state's own struct has a name of its own.
	reached := map[*shape]bool{}
	for f := range l.migrated {
		addParts(reached, f.shape)
	}
	for _, s := range l.changedStructs {
		for f := range s.refused {
			addParts(reached, f.shape)
		}
	}
	for grown := true; grown; {
		grown = false
		for i := range l.saved {
			s := &l.saved[i]
			if !l.outdated[s] && s != l.saved[0].elem && (reached[s] && d.isGone(s) || d.hasOutdatedPart(s)) {
				l.outdated[s] = true
				grown = true
			}
		}
	}
	delete(l.outdated, l.saved[0].elem)
	for i := range l.saved {
		if s := &l.saved[i]; l.outdated[s] && s.class == asStruct && !s.private {
			d.renamed[s.name] = s
		}
	}
	return d
}

// isGone reports whether s is a struct of the user's that the new version's state does not have.
func (d *declarer) isGone(s *shape) bool {
	return s.class == asStruct && !s.private && d.current(s) == nil && d.plan.typeNamed("."+s.name) == nil
}

// addParts adds s and the shapes that it reaches to a set.
func addParts(set map[*shape]bool, s *shape) {
	if s == nil || set[s] {
		return
	}
	set[s] = true
	addParts(set, s.key)
	addParts(set, s.elem)
	for _, f := range s.fields {
		addParts(set, f.shape)
	}
}

func (d *declarer) hasOutdatedPart(s *shape) bool {
	isChannelOfOutdated := slices.ContainsFunc(d.ties.presets, func(p savedPreset) bool {
		return p.marker == channelMarker && p.typ == s.name && d.outdated[p.contents]
	})
	return d.outdated[s.key] || d.outdated[s.elem] || isChannelOfOutdated ||
		slices.ContainsFunc(s.fields, func(f field) bool { return d.outdated[f.shape] })
}

// current returns the new version's shape with the name of a saved one, or nil.
func (d *declarer) current(s *shape) *shape {
	i := slices.IndexFunc(d.plan.shapes, func(now *shape) bool { return now.name == s.name && now.typ != nil })
	if i < 0 {
		return nil
	}
	return d.plan.shapes[i]
}

// rootType returns the type of the migration's parameter. It has the refused fields, and those that may share an
// object of an outdated type with them.
func (d *declarer) rootType(root *shape) string {
	held := map[*shape]bool{}
	for i := range d.saved {
		if s := &d.saved[i]; s.class == asDynamic && d.outdated[s] {
			for _, f := range s.holders {
				if f != nil {
					d.migrated[f] = true
					addParts(held, f.shape)
				}
			}
			mapNames(s.name, func(name string) string {
				_, short := splitName(name)
				if pair := short + "=" + d.oldName(short); d.mention(short) && !slices.Contains(d.pairs, pair) {
					d.pairs = append(d.pairs, pair)
				}
				return name
			})
		}
	}

	if root.class != asStruct {
		return d.structure(root, nil)
	}
	return d.structure(root, func(f *field) bool {
		return d.migrated[f] || d.migrated[&rootField] || d.outdated[f.shape] || mayShareInterface(f.shape, held) ||
			(d.old != nil && d.old.target(root, f) != nil)
	})
}

// mayShareInterface reports whether s reaches one of the held shapes that leads to an interface. Load reads a shared
// object only once, so it finds only the first of the fields that reach it.
func mayShareInterface(s *shape, held map[*shape]bool) bool {
	parts, below := map[*shape]bool{}, map[*shape]bool{}
	addParts(parts, s)
	for part := range parts {
		if held[part] && part.class != asInterface {
			addParts(below, part)
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(below)), func(s *shape) bool { return s.class == asInterface })
}

// oldName returns the name for the old version of a struct, such as jobV1.
func (d *declarer) oldName(name string) string {
	letters := []rune(name)
	if len(letters) > 0 {
		letters[0] = unicode.ToLower(letters[0])
	}
	return fmt.Sprintf("%sV%d", string(letters), d.savedVersion)
}

// mention reports whether the struct with this name is renamed, and then queues its declaration.
func (d *declarer) mention(name string) bool {
	s := d.renamed[name]
	if s != nil && !slices.Contains(d.queue, s) {
		d.queue = append(d.queue, s)
	}
	return s != nil
}

// typeOf returns a saved type as the new version would write it.
func (d *declarer) typeOf(s *shape) string {
	isNamed := strings.Contains(s.name, ".") && !strings.ContainsAny(s.name[:1], "*[") && !strings.HasPrefix(s.name, "map[")
	switch now := d.current(s); {
	case s.class == asStruct && (s.private || strings.HasSuffix(d.fullName(s), "]")):
		return d.source(d.fullName(s))
	case s.class == asStruct && isNamed: // an unnamed struct has the label of its field
		return d.structure(s, nil)
	case s.class == asStruct && d.mention(s.name):
		return d.oldName(s.name)
	case s.class == asStruct:
		return d.source(d.fullName(s))
	case s.class > asMap:
		return d.source(s.name)
	case s.class == asPointer && strings.HasSuffix(s.name, "]"): // an atomic.Pointer, or a pointer to a generic type
		return d.source(s.name)
	case isNamed && !strings.HasPrefix(s.name, d.qualifier):
		return d.source(s.name)
	case isNamed && now != nil && !d.outdated[s] && compatible(s, now, map[shapePair]bool{}):
		return d.source(s.name)
	}
	return d.structure(s, nil)
}

// fullName returns the name of a saved struct with its package and type arguments. Without an annex, only a pointer to
// it or the new version can show those.
func (d *declarer) fullName(s *shape) string {
	if names := d.ties.annex.structs; s.index < len(names) && names[s.index] != "" {
		return names[s.index]
	}
	for i := range d.saved {
		if p := &d.saved[i]; p.elem == s && strings.HasPrefix(p.name, "*") {
			return p.name[1:]
		}
	}

	isSame := func(a, b field) bool { return a.name == b.name }
	for _, now := range d.plan.shapes {
		if now.class == asStruct && now.name == s.name && slices.EqualFunc(now.fields, s.fields, isSame) {
			return now.typ.String()
		}
	}
	return s.name
}

// maxTypeDepth ends the text of a type that contains itself.
const maxTypeDepth = 12

// structure returns the underlying type of s. keep, unless it is nil, selects the fields of a struct.
func (d *declarer) structure(s *shape, keep func(*field) bool) string {
	if d.depth == maxTypeDepth {
		return d.source(s.name)
	}
	d.depth++
	defer func() { d.depth-- }()

	switch s.class {
	case asPointer:
		return "*" + d.typeOf(s.elem)
	case asSlice:
		return "[]" + d.typeOf(s.elem)
	case asArray:
		return fmt.Sprintf("[%d]%s", s.length, d.typeOf(s.elem))
	case asMap:
		return "map[" + d.typeOf(s.key) + "]" + d.typeOf(s.elem)
	case asStruct:
		var fields []string
		for i := range s.fields {
			if f := &s.fields[i]; keep == nil || keep(f) {
				fields = append(fields, f.name+" "+d.typeOf(f.shape))
			}
		}
		return "struct { " + strings.Join(fields, "; ") + " }"
	}

	if basic, ok := basicNames[s.class]; ok && strings.Contains(s.name, ".") {
		if s.class == asBool || s.class == asString {
			return basic.String()
		}
		return fmt.Sprint(strings.TrimRight(basic.String(), "0123456789"), 8*s.size)
	}
	return d.source(s.name)
}

var basicNames = map[class]reflect.Kind{asBool: reflect.Bool, asInt: reflect.Int, asUint: reflect.Uint,
	asFloat: reflect.Float64, asComplex: reflect.Complex64, asString: reflect.String}

// source converts a type as reflect prints it. There, type arguments have the paths of their packages.
func (d *declarer) source(typ string) string {
	return mapNames(typ, func(name string) string {
		isGeneric := strings.Contains(typ, name+"[")
		qualifier, short := splitName(name)
		qualifier = d.packageName(qualifier)
		switch {
		case qualifier != "" && !isGeneric && d.mention(short):
			return d.oldName(short)
		case qualifier+"." == d.qualifier:
			return short
		case qualifier != "":
			return qualifier + "." + short
		}
		return name
	})
}

// packageName returns the name of the package with a path, which may be a name already. That need not be the path's
// last element, as with a major version.
func (d *declarer) packageName(path string) string {
	if name := d.config.PackageNames[strings.ReplaceAll(path, "%2e", ".")]; name != "" {
		return name
	}

	// Only the standard library has no dot in its first element. Another unknown path is taken for that of the old
	// version's own package, which may lie in another directory.
	if host, _, isPath := strings.Cut(path, "/"); isPath && strings.Contains(host, ".") {
		return strings.TrimSuffix(d.qualifier, ".")
	}
	return path[strings.LastIndexByte(path, '/')+1:]
}
