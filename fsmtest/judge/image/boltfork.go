package image

import (
	"os"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// readsAsBolt reports whether the struct t is the DB of a fork of Bolt that package library does not list. Its free
// pages and timings differ between correct machines, so it is read by its rows, as bbolt is.
//
// Any other unknown storage engine is compared by its fields. That may cause a false violation, but a wrong guess would
// hide state.
func (r *compiledRule) readsAsBolt(t reflect.Type) bool {
	isUnknown := t.PkgPath() != "" && !r.isOwn(t.PkgPath()) && library.Of(t.PkgPath()).Path == ""
	return isUnknown && isForkOfBolt(t) && !isMachine(reflect.PointerTo(t))
}

// isForkOfBolt reports whether t itself declares the file, the two meta pages and the freelist of Bolt's DB.
func isForkOfBolt(t reflect.Type) bool {
	has := func(name string) bool {
		return anyField(t, 0, func(f reflect.StructField) bool { return f.Name == name })
	}
	isFile := func(f reflect.StructField) bool { return f.Type == reflect.TypeFor[*os.File]() }
	return has("meta0") && has("meta1") && has("freelist") && anyField(t, 0, isFile)
}
