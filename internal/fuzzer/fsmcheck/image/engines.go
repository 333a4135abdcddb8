package image

import (
	"os"
	"reflect"
	"regexp"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/library"
)

// engineOf returns a function that builds the image of the struct t, if that is the handle of a storage engine in an
// unknown library, and otherwise nil. The offsets, free pages and timings in a handle differ between correct machines.
// A fork of Bolt is read as Bolt is. Any other engine shows only in replies and snapshots, and the survey names it.
//
// A wrong guess would hide state, so the rule errs towards a violation: an engine is compared by its fields if its
// parts have unusual names, or if it may hold a value of the user's. It errs towards a pass only for data that a handle
// keeps in memory besides those on disk.
func (r *rules) engineOf(t reflect.Type) func(*walker, reflect.Value) *Image {
	isUnknown := t.PkgPath() != "" && !r.isOwn(t.PkgPath()) && library.Of(t.PkgPath()).Path == ""
	switch {
	case !r.fuzz, !isUnknown, isMachine(reflect.PointerTo(t)):
		return nil
	case isForkOfBolt(t):
		return guarded(boltImage)
	case resemblesEngine(t) && !r.leadsToComparable(t, map[reflect.Type]bool{}):
		return unreadEngineImage
	}
	return nil
}

func unreadEngineImage(w *walker, v reflect.Value) *Image {
	w.survey.recordUnread(v.Type())
	return newUnread("(a storage engine)").with(holdsStore)
}

// isForkOfBolt reports whether t itself declares the file, the two meta pages and the freelist of Bolt's DB.
func isForkOfBolt(t reflect.Type) bool {
	has := func(name string) bool {
		return anyField(t, 0, func(f reflect.StructField) bool { return f.Name == name })
	}
	return has("meta0") && has("meta1") && has("freelist") && anyField(t, 0, isFile)
}

// diskPartName matches the names of fields that only make sense if the data are on disk. A container in memory may
// have a journal, a data file, a memtable or a freelist too.
var diskPartName = regexp.MustCompile(`(?i)^(keydir|sstables|ssts|pager|mmap|valuelog|datafiles|olderfiles)$`)

// resemblesEngine reports whether t has the methods of a store, a file, and a part that locates data on disk. That
// part must be a field of t itself, so that a wrapper does not count.
func resemblesEngine(t reflect.Type) bool {
	self := reflect.PointerTo(t)
	_, gets := self.MethodByName("Get")
	_, views := self.MethodByName("View")
	_, closes := self.MethodByName("Close")
	isDiskPart := func(f reflect.StructField) bool {
		isOption := isNumber(f.Type) || f.Type.Kind() == reflect.String
		return !isOption && diskPartName.MatchString(f.Name)
	}
	return closes && (gets || views) && anyField(t, 0, isDiskPart) && anyField(t, 2, isFile)
}

func isFile(f reflect.StructField) bool { return f.Type == reflect.TypeFor[*os.File]() }

// leadsToComparable reports whether a walk through t may reach something that must not be skipped: a value of the
// user's, a machine, or a database. seen has the types that were entered.
func (r *rules) leadsToComparable(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	leads := func(t reflect.Type) bool { return r.leadsToComparable(t, seen) }

	switch {
	case r.isOwn(t.PkgPath()), isMachine(reflect.PointerTo(t)), t == reflect.TypeFor[sync.Map]():
		return true
	case isStore(t.PkgPath()), t.PkgPath() == library.MemDB, isForkOfBolt(t):
		return true
	case r.isStateless(t):
		return false
	}

	switch t.Kind() {
	case reflect.Interface:
		return t != reflect.TypeFor[error]()
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return leads(t.Elem())
	case reflect.Map:
		return leads(t.Key()) || leads(t.Elem())
	}
	return anyField(t, 0, func(f reflect.StructField) bool { return leads(f.Type) })
}
