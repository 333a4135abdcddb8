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
func (s *State) formerNames(t *goType) map[string][]string {
	if t == nil || t.at == 0 {
		return nil
	}
	if t.former != nil {
		return t.former
	}

	former := map[string][]string{}
	for i, f := range t.fields {
		tag, _ := s.fieldDetails(t, i)
		if list := reflect.StructTag(tag).Get("lockstep"); strings.HasPrefix(list, "was=") {
			former[f.name] = strings.Split(strings.NewReplacer("was=", "", " ", "").Replace(list), ",")
		}
	}
	t.former = former
	return former
}

// renamesFrom returns the names that the fields of the record w have in the record earlier, where a tag of w's says
// that they differ.
func (s *State) renamesFrom(earlier, w view) (earlierNames map[string]string) {
	has := func(record view, name string) bool {
		return slices.ContainsFunc(record.fields, func(f namedValue) bool { return f.name == name })
	}

	for name, former := range s.formerNames(w.plain) {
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

// renamedFields returns the names in after of the fields that have another one in before. Outside an upgrade, either
// state may be the later one.
func (c *comparison) renamedFields(before, after view) map[string]string {
	if c.a.peer == nil || len(c.a.formerNames(before.plain))+len(c.b.formerNames(after.plain)) == 0 {
		return nil
	}

	names := map[string]string{}
	if !c.upgrade {
		maps.Copy(names, c.a.renamesFrom(after, before))
	}
	for name, inBefore := range c.b.renamesFrom(before, after) {
		names[inBefore] = max(names[inBefore], name) // only a library's tags can claim one name twice
	}
	return names
}

// setPeer notes the version that s is compared with, if that is another one.
func (s *State) setPeer(other *State) {
	if other != nil && other.program.hash != s.program.hash {
		s.peer = other.program
		s.commonNames = commonNames(slices.Concat(s.program.renames, s.peer.renames))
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

// Entries and elements are matched by their texts. Between two versions, those must depend neither on the order of a
// struct's fields, nor on their renames.

// matchLabel returns the name of a field in a text.
func (s *State) matchLabel(name string) string {
	if !s.matching || s.peer == nil {
		return name
	}
	return cmp.Or(s.commonNames[name], name)
}

// inMatchOrder returns the fields in their order in a text.
func (s *State) inMatchOrder(fields []namedValue) []namedValue {
	if !s.matching || s.peer == nil {
		return fields
	}
	return slices.SortedFunc(slices.Values(fields), func(a, b namedValue) int {
		return cmp.Or(cmp.Compare(s.matchLabel(a.name), s.matchLabel(b.name)), cmp.Compare(a.name, b.name))
	})
}

// otherNames returns the names that a field in a path may have in s, if the path was written for its peer.
//
// The peer's types are not at hand, so a tag in any struct counts. A path that is found is shown with the real names.
func (s *State) otherNames(name string) (names []string) {
	if s.peer == nil {
		return nil
	}
	for _, r := range s.peer.renames {
		if r.Current == name {
			names = append(names, r.Former)
		}
	}
	for _, r := range s.program.renames {
		if r.Former == name {
			names = append(names, r.Current)
		}
	}
	return names
}
