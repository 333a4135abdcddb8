package machine

import (
	"reflect"
	"slices"
	"strings"
)

// unsetFields returns those of Setup.ServerFields that have been nil after every call so far. If the machine has had a
// value in a field, its loss is the machine's own fault.
func (in *instance) unsetFields() []string {
	if in == nil {
		return nil
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.unset = slices.DeleteFunc(in.unset, func(path string) bool { return !isNilAt(in.fsm, path) })
	return slices.Clone(in.unset)
}

// isNilAt reports whether root has the field with a path, and that is nil.
func isNilAt(root any, path string) bool {
	v := reflect.ValueOf(root)
	for name := range strings.SplitSeq(path, ".") {
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
			return false
		}
		v = v.FieldByName(name)
	}
	return v.IsValid() && v.IsZero()
}
