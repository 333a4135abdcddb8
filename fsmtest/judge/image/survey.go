package image

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Survey records which kinds of storage a walk through a state machine's memory has found. The verdict uses it to
// report state that was not compared.
type Survey struct {
	// Skipped names the types that may hold state but that the walk does not enter, such as files and functions.
	Skipped []string
	// Local names the other types that the walk does not enter, such as loggers, connections and channels.
	Local []string
	// Database reports whether the walk has read the contents of a database that may have files, except goleveldb.
	Database bool
	// Store reports whether the walk has skipped a database, or could not read one.
	Store bool
	// Files reports whether commands have changed files in the machine's directories, other than database files.
	Files bool

	// Read names the kinds of store that were read, such as "bbolt".
	Read []string
	// SQL reports whether Read has an SQL database.
	SQL bool
	// Provisional reports whether Read has goleveldb. See Difference.InLevelDB.
	Provisional bool
	// Pending names the types of the transactions whose writes have kept a database from being read.
	Pending []string
	// Uncommitted names the types of the transactions and batches whose writes were read as rows, although they hold
	// no lock. The machine may yet discard such writes (see Rule.Scratch).
	Uncommitted []string
	// RawMemory reports whether Skipped has unsafe.Pointer or a type of C, which likely hold data.
	RawMemory bool
	// Layouts has a phrase for each field whose layout was ignored, such as "the order of a heap in fsm.timers".
	Layouts []string
	// Marked has the entries of Rule.Local that the walk has met.
	Marked []string
	// MarkedSum is a hash of the plain data in the values that Marked names, and in the fields with the tag
	// lockstep:"-". If it differs, two machines' snapshots may differ for a declared reason.
	MarkedSum uint64
	// MarkedSums has such a hash for each of those fields and types whose value is not zero.
	MarkedSums map[string]uint64

	// stores has the skipped types from the packages of databases. finish moves each to Skipped or Local.
	stores []reflect.Type
}

// HasPageFile reports whether the walk has read bbolt or SQLite. A snapshot may then be a copy of the database's file,
// whose pages differ between correct machines.
func (s *Survey) HasPageFile() bool { return s.SQL || slices.Contains(s.Read, library.Bolt) }

// recordUnread records that the walk could not read a database or a container of type t. It does nothing if s is nil.
func (s *Survey) recordUnread(t reflect.Type) {
	if s != nil {
		isKnown := isStore(t.PkgPath()) || library.Of(t.PkgPath()).Store != ""
		s.Store = s.Store || isKnown || isForkOfBolt(t)
		s.Skipped = append(s.Skipped, t.String())
	}
}

// add adds the types that another survey has skipped.
func (s *Survey) add(other *Survey) {
	s.Skipped = append(s.Skipped, other.Skipped...)
	s.Local = append(s.Local, other.Local...)
	s.Layouts = append(s.Layouts, other.Layouts...)
	s.stores = append(s.stores, other.stores...)
	s.RawMemory = s.RawMemory || other.RawMemory
}

// finish completes the survey at the end of a walk, and sorts its lists.
func (s *Survey) finish() {
	s.SQL = slices.Contains(s.Read, library.SQLite)

	// If a database was read, its library's other types are only options, statements and transactions. Otherwise they
	// are the sign of a database that the walk could not read.
	for _, t := range s.stores {
		isSQL := strings.HasPrefix(t.PkgPath(), "database/sql")
		if isSQL && s.SQL || slices.Contains(s.Read, library.Of(t.PkgPath()).Store) {
			s.Local = append(s.Local, t.String())
		} else {
			s.recordUnread(t)
		}
	}
	s.stores = nil

	for _, list := range []*[]string{&s.Skipped, &s.Local, &s.Read, &s.Layouts, &s.Marked, &s.Pending} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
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
	return path == "sync" || strings.HasPrefix(path, "internal/") ||
		strings.HasPrefix(path, "google.golang.org/protobuf/")
}

// surveySkipped records in s which kinds of values the memory walk misses by not entering the type t. Files, storage
// engines and functions may hold state, and go in s.Skipped. Channels and other process-local types go in s.Local. seen
// holds the types already visited.
func (r *compiledRule) surveySkipped(s *Survey, t reflect.Type, seen map[reflect.Type]bool) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		if seen[t] {
			return
		}
		seen[t] = true
		t = t.Elem()
	}

	path, isLocal := t.PkgPath(), r.isProcessLocal(t)
	switch {
	case t.Kind() == reflect.Func:
		s.Skipped = append(s.Skipped, "functions' captured variables")
	case isLocal && (isStore(path) || library.Of(path).Store == library.BuntDB):
		s.stores = append(s.stores, t)
	case isLocal && (path == "os" || path == "io" || path == "bufio" || isOfC(t)):
		s.Skipped = append(s.Skipped, t.String())
		s.RawMemory = s.RawMemory || isOfC(t)
	case t.Kind() == reflect.Chan:
		s.Local = append(s.Local, "channels")
	case t.Kind() == reflect.UnsafePointer:
		s.Skipped = append(s.Skipped, "unsafe.Pointer")
		s.RawMemory = true
	case isLocal && !isPlumbing(path):
		s.Local = append(s.Local, t.String())
	case t.Kind() == reflect.Struct && !isLocal && !seen[t]:
		seen[t] = true
		for i := range t.NumField() {
			if f := t.Field(i); !isMapperInternal(t, f) {
				r.surveySkipped(s, f.Type, seen)
			}
		}
	}
}
