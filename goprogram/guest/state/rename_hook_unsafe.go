package state

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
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
	field := cmp.Or(l.firstNew(l.config.HookRenames[typeName]), l.renamedInHooks.find(v.Elem()))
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
