package image

import (
	"reflect"
	"slices"
	"strings"
)

// Survey records which kinds of storage a walk through a state machine's memory has found. The summary uses it to
// report state that was not compared.
type Survey struct {
	// Skipped names the types that may hold state but that the walk does not enter, such as files and functions.
	Skipped []string
	// Local names the other types that the walk does not enter, such as loggers, connections and channels.
	Local []string
	// Database reports whether the walk has read the contents of a database that may have files.
	Database bool
	// Store reports whether the walk has skipped a database, or could not read one.
	Store bool
	// Files reports whether commands have changed files in the machine's directories, other than database files.
	Files bool
}

// OnlyDatabase reports whether the walk has read a database, and the machine has no other files or stores.
func (s *Survey) OnlyDatabase() bool {
	return s.Database && !s.Files && !s.Store
}

// recordRead records that the walk has read a database. It does nothing if s is nil.
func (s *Survey) recordRead() {
	if s != nil {
		s.Database = true
	}
}

// recordUnread records that the walk has not read a database's type t. It does nothing if s is nil.
func (s *Survey) recordUnread(t reflect.Type) {
	if s != nil {
		s.Store = true
		s.Skipped = append(s.Skipped, t.String())
	}
}

// SurveyOf walks a machine's memory and returns the survey.
func SurveyOf(machine any, modulePath string) (s Survey) {
	moduleOf(modulePath).read(machine, &s)
	for _, list := range []*[]string{&s.Skipped, &s.Local} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return s
}

// add adds the types that another survey has skipped.
func (s *Survey) add(other *Survey) {
	s.Skipped = append(s.Skipped, other.Skipped...)
	s.Local = append(s.Local, other.Local...)
	s.Store = s.Store || other.Store
}

// isPlumbing reports whether the package at path has only types that are not worth listing as skipped: locks, and the
// internals of other packages.
func isPlumbing(path string) bool {
	return path == "sync" || strings.HasPrefix(path, "internal/") || strings.HasPrefix(path, "google.golang.org/protobuf/")
}

// skip records in s which kinds of values the memory walk misses by not entering the type t. Files, storage engines and
// functions may hold state, and go in s.Skipped. Channels and other process-local types go in s.Local. seen holds the
// types already visited.
func (s *Survey) skip(t reflect.Type, seen map[reflect.Type]bool) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		if seen[t] {
			return
		}
		seen[t] = true
		t = t.Elem()
	}

	path, isLocal := t.PkgPath(), isProcessLocal(t)
	switch {
	case t.Kind() == reflect.Func:
		s.Skipped = append(s.Skipped, "functions' captured variables")
	case isLocal && isStore(path):
		s.recordUnread(t)
	case isLocal && (path == "os" || path == "io" || path == "bufio" || strings.HasPrefix(t.Name(), "_Ctype_")):
		s.Skipped = append(s.Skipped, t.String())
	case t.Kind() == reflect.Chan:
		s.Local = append(s.Local, "channels")
	case isLocal && !isPlumbing(path):
		s.Local = append(s.Local, t.String())
	case t.Kind() == reflect.Struct && !isLocal && !seen[t]:
		seen[t] = true
		for i := range t.NumField() {
			s.skip(t.Field(i).Type, seen)
		}
	}
}
