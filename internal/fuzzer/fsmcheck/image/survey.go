package image

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/library"
)

// Survey records which kinds of storage a walk through a state machine's memory has found. The summary uses it to
// report state that was not compared.
type Survey struct {
	// Skipped names the types that may hold state but that the walk does not enter, such as files and functions.
	Skipped []string
	// Local names the other types that the walk does not enter, such as loggers, connections and channels.
	Local []string
	// Database reports whether the walk has read the contents of a database.
	Database bool
	// Store reports whether the walk has skipped a database, or could not read one.
	Store bool
	// Files reports whether commands have changed files in the machine's directories, other than database files.
	Files bool

	// Only Rule.Read sets the other fields.

	// Read names the kinds of store that were read, such as "bbolt". SQL reports whether one is an SQL database.
	Read []string
	SQL  bool
	// Layouts has a phrase for each field whose layout was ignored, such as "the order of a heap in fsm.timers".
	Layouts []string
	// Marked has the entries of Rule.Local that were met. MarkedSum is a hash of the plain data in those fields, without
	// that of collaborators. If it differs between two machines, their snapshots may differ for a declared reason.
	Marked    []string
	MarkedSum uint64
}

// OnlyDatabase reports whether the walk has read a database, and the machine has no other files or stores.
func (s *Survey) OnlyDatabase() bool {
	return s.Database && !s.Files && !s.Store
}

// recordDatabase records whether the walk could read a database of type t. It does nothing if s is nil.
func (s *Survey) recordDatabase(t reflect.Type, read bool) {
	if s != nil && read {
		s.Database = true
	} else if s != nil {
		s.Store = true
		s.Skipped = append(s.Skipped, t.String())
	}
}

// SurveyOf walks a machine's memory and returns the survey.
func SurveyOf(machine any, modulePath string) (s Survey) {
	retryWalk(func(ignoreLocks bool) {
		s = Survey{}
		w := walker{modulePath: modulePath, seen: map[place]*Image{}, locks: locks{ignore: ignoreLocks}, survey: &s}
		defer w.locks.release()
		w.walkAny(machine)
	})
	slices.Sort(s.Skipped)
	slices.Sort(s.Local)
	s.Skipped, s.Local = slices.Compact(s.Skipped), slices.Compact(s.Local)
	return s
}

// recordType is called with the type of each value that the walk visits, and records the parts of it that the walk
// skips. It does nothing if s is nil.
func (s *Survey) recordType(t reflect.Type) {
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
func (s *Survey) skip(t reflect.Type, seen map[reflect.Type]bool) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		if seen[t] {
			return
		}
		seen[t], t = true, t.Elem()
	}
	path := t.PkgPath()
	switch {
	case t.Kind() == reflect.Func:
		s.Skipped = append(s.Skipped, "functions")
	case isProcessLocal(t) && (isStore(path) || path == "os" || path == "io" || path == "bufio"):
		s.Store = s.Store || isStore(path)
		s.Skipped = append(s.Skipped, t.String())
	case t.Kind() == reflect.Chan:
		s.Local = append(s.Local, "channels")
	case isProcessLocal(t) && !isPlumbing(path):
		s.Local = append(s.Local, t.String())
	case t.Kind() == reflect.Struct && !isProcessLocal(t) && !seen[t]:
		seen[t] = true
		for i := range t.NumField() {
			s.skip(t.Field(i).Type, seen)
		}
	}
}
