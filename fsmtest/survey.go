package fsmtest

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/library"
)

// survey records which kinds of storage a walk through a state machine's memory has found. The summary uses it to
// report state that was not compared.
type survey struct {
	// skipped names the types that may hold state but that the walk does not enter, such as files and functions.
	skipped []string
	// local names the other types that the walk does not enter, such as loggers, connections and channels.
	local []string
	// database reports whether the walk has read the contents of a database.
	database bool
	// store reports whether the walk has skipped a database, or could not read one.
	store bool
	// files reports whether commands have changed files in the machine's directories, other than database files.
	files bool
}

// onlyDatabase reports whether the walk has read a database, and the machine has no other files or stores.
func (s *survey) onlyDatabase() bool {
	return s.database && !s.files && !s.store
}

// recordDatabase records whether the walk could read a database of type t. It does nothing if s is nil.
func (s *survey) recordDatabase(t reflect.Type, read bool) {
	if s != nil && read {
		s.database = true
	} else if s != nil {
		s.store = true
		s.skipped = append(s.skipped, t.String())
	}
}

// surveyOf walks a machine's memory and returns the survey.
func surveyOf(machine any, modulePath string) (s survey) {
	retryWalk(func(ignoreLocks bool) {
		s = survey{}
		w := walker{modulePath: modulePath, seen: map[place]*image{}, locks: locks{ignore: ignoreLocks}, survey: &s}
		defer w.locks.release()
		w.walkAny(machine)
	})
	slices.Sort(s.skipped)
	slices.Sort(s.local)
	s.skipped, s.local = slices.Compact(s.skipped), slices.Compact(s.local)
	return s
}

// recordType is called with the type of each value that the walk visits, and records the parts of it that the walk
// skips. It does nothing if s is nil.
func (s *survey) recordType(t reflect.Type) {
	if s == nil {
		return
	}
	if layoutOf(t).stateless {
		s.skip(t, map[reflect.Type]bool{})
	} else if t.Kind() == reflect.Struct && layoutOf(t).special == nil {
		for i := range t.NumField() {
			if f := t.Field(i); isStateless(f.Type) {
				s.skip(f.Type, map[reflect.Type]bool{})
			}
		}
	}
}

// isStore reports whether the package at path belongs to a database. The packages below a database's main one may be
// plain containers, as those of nutsdb are.
func isStore(path string) bool {
	return library.OfMain(path).Is(library.Database) || library.Of(path).OnlyStorage || path == "database/sql/driver"
}

// isPlumbing reports whether the package at path has only types that are not worth listing as skipped: locks, and the
// internals of other packages.
func isPlumbing(path string) bool {
	return path == "sync" || strings.HasPrefix(path, "internal/") || strings.HasPrefix(path, "google.golang.org/protobuf/")
}

// skip records which kinds of values the memory walk misses by not entering the type t. Files, storage engines and
// functions may hold state, and go in s.skipped. Channels and other process-local types go in s.local. seen holds the
// types already visited.
func (s *survey) skip(t reflect.Type, seen map[reflect.Type]bool) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		if seen[t] {
			return
		}
		seen[t], t = true, t.Elem()
	}
	path := t.PkgPath()
	switch {
	case t.Kind() == reflect.Func:
		s.skipped = append(s.skipped, "functions")
	case isProcessLocal(t) && (isStore(path) || path == "os" || path == "io" || path == "bufio"):
		s.store = s.store || isStore(path)
		s.skipped = append(s.skipped, t.String())
	case t.Kind() == reflect.Chan:
		s.local = append(s.local, "channels")
	case isProcessLocal(t) && !isPlumbing(path):
		s.local = append(s.local, t.String())
	case t.Kind() == reflect.Struct && !isProcessLocal(t) && !seen[t]:
		seen[t] = true
		for i := range t.NumField() {
			s.skip(t.Field(i).Type, seen)
		}
	}
}
