package gostate

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file pairs the fields that a tag such as lockstep:"was=Attempts" renames. Like declared.go, it follows the
// manual, and shares no code with the upgrade.

// formerNames returns the names that the tags of the struct t list, by field. t may be nil.
func (r *typeReader) formerNames(t *goType) map[string][]string {
	if t == nil || t.at == 0 {
		return nil
	}
	if t.formerNames != nil {
		return t.formerNames
	}

	former := map[string][]string{}
	for i, f := range t.fields {
		tag, _ := r.fieldDetails(t, i)
		if list := reflect.StructTag(tag).Get("lockstep"); strings.HasPrefix(list, "was=") {
			former[f.name] = strings.Split(strings.NewReplacer("was=", "", " ", "").Replace(list), ",")
		}
	}
	t.formerNames = former
	return former
}

// renamesFrom maps each field of the record w that a tag has renamed to its name in the record earlier. A former name
// counts only if earlier has it and lacks the new name, and w no longer has it.
func (r *typeReader) renamesFrom(earlier, w view) (earlierNames map[string]string) {
	has := func(record view, name string) bool {
		return slices.ContainsFunc(record.fields, func(f namedValue) bool { return f.name == name })
	}

	for name, former := range r.formerNames(w.plainType) {
		i := slices.IndexFunc(former, func(old string) bool { return has(earlier, old) })
		if i < 0 || has(earlier, name) || has(w, former[i]) {
			continue
		}
		if earlierNames == nil {
			earlierNames = map[string]string{}
		}
		earlierNames[name] = former[i]
	}
	return earlierNames
}

// renamedFields maps the name of each renamed field in before to its name in after. Outside an upgrade, either state
// may be of the later version.
func (c *comparison) renamedFields(before, after view) map[string]string {
	if c.a.renames.peer == nil {
		return nil
	}
	if len(c.a.types.formerNames(before.plainType))+len(c.b.types.formerNames(after.plainType)) == 0 {
		return nil
	}

	names := map[string]string{}
	if !c.upgrade {
		maps.Copy(names, c.a.types.renamesFrom(after, before))
	}
	for name, inBefore := range c.b.types.renamesFrom(before, after) {
		names[inBefore] = max(names[inBefore], name) // only a library's tags can claim one name twice
	}
	return names
}

// renameTable relates the names of fields in a state's own version to their names in the version that it is compared
// with.
type renameTable struct {
	program *Program
	// peer is the version that the state is compared with, or nil if there is none or it is the same version.
	peer *Program
	// commonNames maps all names that a field has in the two versions to one of them. It is valid only with peer.
	commonNames map[string]string
}

// setPeer notes the version that the state is compared with, if that is another version.
func (rt *renameTable) setPeer(other *Program) {
	if other.hash != rt.program.hash {
		rt.peer = other
		rt.commonNames = commonNames(slices.Concat(rt.program.renames, rt.peer.renames))
	}
}

// commonNames maps each name in a rename to the lowest of those that a chain of renames connects it with.
func commonNames(renames []metadata.Rename) map[string]string {
	common := map[string]string{}
	for isSettled := false; !isSettled; {
		isSettled = true
		for _, r := range renames {
			a, b := cmp.Or(common[r.Former], r.Former), cmp.Or(common[r.Current], r.Current)
			isSettled = isSettled && a == b
			common[r.Former], common[r.Current] = min(a, b), min(a, b)
		}
	}
	return common
}

// Entries and elements are matched by their texts. Between two versions, a text must depend neither on the order of a
// struct's fields, nor on their renames.

// matchLabel returns the name of a field in a text. Within matchText, a renamed field has the same name in both
// versions.
func (fm *formatter) matchLabel(name string) string {
	if !fm.views.matching || fm.renames.peer == nil {
		return name
	}
	return cmp.Or(fm.renames.commonNames[name], name)
}

// inMatchOrder returns the fields in their order in a text. Within matchText between two versions, they are sorted by
// name.
func (fm *formatter) inMatchOrder(fields []namedValue) []namedValue {
	if !fm.views.matching || fm.renames.peer == nil {
		return fields
	}
	return slices.SortedFunc(slices.Values(fields), func(a, b namedValue) int {
		return cmp.Or(cmp.Compare(fm.matchLabel(a.name), fm.matchLabel(b.name)), cmp.Compare(a.name, b.name))
	})
}

// otherNames returns the names that a field may have in this version, if its path was written for the peer.
//
// The peer's types are not at hand, so a tag in any struct counts. A path that is found is shown with the real names.
func (rt *renameTable) otherNames(name string) (names []string) {
	if rt.peer == nil {
		return nil
	}
	for _, r := range rt.peer.renames {
		if r.Current == name {
			names = append(names, r.Former)
		}
	}
	for _, r := range rt.program.renames {
		if r.Former == name {
			names = append(names, r.Current)
		}
	}
	return names
}
