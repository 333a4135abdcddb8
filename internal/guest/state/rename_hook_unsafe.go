package state

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/guest/rename"
)

// A hook knows nothing of the tag: encoding/json and encoding/gob skip the old name, and leave the field zero. This
// file refuses the upgrade that introduces such a tag. Later ones load what a version with the new name has saved.

// checkHookRenames refuses a hook whose code or value has a newly renamed field. v points to the unmarshaled value.
func (l *loader) checkHookRenames(c *conversion, v reflect.Value) {
	isMigrationsOwn := l.standIns != nil && c.from.name != c.to.name // it is written for the old names
	if len(l.newRenames) == 0 || l.judgedHooks[c.to] || isMigrationsOwn {
		return
	}

	typeName := structName(c.to.typ)
	field := cmp.Or(l.firstNew(l.config.HookRenames[typeName]), l.renameIn(v.Elem()))
	if field == "" {
		return
	}

	l.judgedHooks[c.to] = true
	hook := typeName + "." + marshalers[c.from.class-asBinary].name
	l.refuseLosses(loss{kind: other, name: hook, detail: fmt.Sprintf("the field %s is renamed inside %s, which %s "+
		"saves, and a tag has no effect there: let the unmarshaler read the old name, as with a json tag. Then "+
		"remove the lockstep tag, unless values outside the hook need it",
		strings.TrimPrefix(field, "."), l.field.label, hook)})
}

// firstNew returns the first of the labels that belongs to a newly renamed field, or "".
func (r *renames) firstNew(labels []string) string {
	for _, label := range labels {
		if r.newRenames[label] {
			return label
		}
	}
	return ""
}

// renameIn returns the label of a newly renamed field that v holds, or "".
func (r *renames) renameIn(v reflect.Value) string {
	type object struct {
		typ     reflect.Type
		address uintptr
		length  int
	}
	seen := map[object]bool{}

	for stack := []reflect.Value{v}; len(stack) > 0; {
		v, stack = stack[len(stack)-1], stack[:len(stack)-1]
		if !v.IsValid() || !r.mayHoldRename(v.Type()) {
			continue
		}
		if label := r.renameOf(v.Type()); label != "" {
			return label
		}

		if kind := v.Kind(); kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice {
			key := object{typ: v.Type(), address: v.Pointer()}
			if kind == reflect.Slice {
				key.length = v.Len()
			}
			if seen[key] {
				continue
			}
			seen[key] = true
		}
		stack = appendParts(stack, v)
	}
	return ""
}

// appendParts appends the values that v holds or points to.
func appendParts(parts []reflect.Value, v reflect.Value) []reflect.Value {
	if v.Type() == syncMapType && v.CanAddr() {
		for key, value := range (*sync.Map)(v.Addr().UnsafePointer()).Range {
			parts = append(parts, reflect.ValueOf(key), reflect.ValueOf(value))
		}
		return parts
	}
	if target := atomicTarget(v.Type()); target != nil {
		return append(parts, reflect.NewAt(target, v.FieldByName("v").UnsafePointer()))
	}

	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		parts = append(parts, v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			parts = append(parts, entry.Key(), entry.Value())
		}
	case reflect.Struct:
		for _, f := range fieldsOf(v.Type()) {
			if !leadsOutOfHook(f) {
				parts = append(parts, v.Field(f.Index[0]))
			}
		}
	}
	return parts
}

// atomicTarget returns the T of an atomic.Pointer[T], and nil for another type.
func atomicTarget(t reflect.Type) reflect.Type {
	if c, elem := classOf(t); c == asPointer && t.Kind() == reflect.Struct {
		return elem
	}
	return nil
}

// leadsOutOfHook reports whether a field is taken for a reference to the rest of the state. Other skipped fields may
// hold what the hook saves.
func leadsOutOfHook(f reflect.StructField) bool {
	kind := f.Type.Kind()
	return Skipped(f.Tag) && (kind == reflect.Pointer || kind == reflect.Interface || atomicTarget(f.Type) != nil)
}

// renameOf returns the label of a newly renamed field of the struct t, or "".
func (r *renames) renameOf(t reflect.Type) string {
	for _, f := range fieldsOf(t) {
		if label := structName(t) + "." + f.Name; r.newRenames[label] && rename.Former(f.Tag) != nil {
			return label
		}
	}
	return ""
}

// mayHoldRename reports whether t reaches an interface, or a struct with a newly renamed field.
func (r *renames) mayHoldRename(t reflect.Type) bool {
	holds, known := r.leadsToRename[t]
	if !known {
		holds = r.reachesRename(t, map[reflect.Type]bool{})
		r.leadsToRename[t] = holds
	}
	return holds
}

func (r *renames) reachesRename(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true

	if t.Kind() == reflect.Interface || t == syncMapType {
		return true
	}
	if target := atomicTarget(t); target != nil {
		return r.reachesRename(target, seen)
	}

	switch t.Kind() {
	case reflect.Map:
		return r.reachesRename(t.Key(), seen) || r.reachesRename(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return r.reachesRename(t.Elem(), seen)
	}
	return r.renameOf(t) != "" || slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool {
		return !leadsOutOfHook(f) && r.reachesRename(f.Type, seen)
	})
}
