package state

import (
	"reflect"
	"unsafe"
)

// Config describes the program whose state is saved or loaded.
type Config struct {
	// Packages has the import paths of the user's packages, the program's own last. All others are libraries.
	Packages []string
	// Dropped has the fields, as TYPE.FIELD, whose saved data Load discards if they were removed or retyped, or could
	// not be saved. It also has the names of the losses that Load accepts. PATH.* stands for all names of a package.
	Dropped []string
	// DroppedIn is like Dropped, for the names that apply to one package only, by its path.
	DroppedIn map[string][]string
	// Types has a nil pointer to each of the user's types that an interface may hold.
	Types []any
	// Aliases has the name of the type that each alias stands for, by the alias's name. Both are as plan.nameOf returns
	// them.
	Aliases map[string]string
	// NamedFunctions has the top-level functions that the program uses as values.
	NamedFunctions []NamedFunction
	// Variables has the package variables of the user and of libraries. An upgrade initializes them anew.
	Variables []Variable
	// Unread names the variables of libraries that the program never reads. Their initial values may vary.
	Unread []string
	// FormerHazards names the losses that earlier releases record for this source, although nothing is lost.
	FormerHazards []string
	// Metrics names the values that start again if they cannot be kept.
	Metrics Metrics

	// PackageNames has the name of each package outside the standard library, by its path.
	PackageNames map[string]string
	// Durations has the user's types that are defined as a time.Duration, as reflect prints them.
	Durations []string
	// Meaning is the result of Meaning.Encode.
	Meaning string
	// Unsorted has the fields, as TYPE.FIELD, whose slices the source neither sorts nor searches although they have a
	// method Less. The value is the name of the slices' type.
	Unsorted map[string]string
	// Renamed has the user's fields whose tags list former names, as TYPE.FIELD. TYPE is empty for an unnamed struct,
	// so a label may occur several times.
	Renamed []string
	// HookRenames has those of Renamed that a type's marshalers use or pass to a library, by the name of the type.
	HookRenames map[string][]string

	// Version numbers the state's fields and their meaning. 0 stands for 1.
	Version int
	// VersionSource is the path of the imported package whose directive gives Version, or "" if the program does.
	VersionSource string
	// VersionSharedWith is the path of another service in the build whose directive has the same number, or "".
	VersionSharedWith string
	// Migrations read the states of other versions.
	Migrations []Migration

	// Build is a hash of all source code, and Initializer a hash of the part that initialization and New can reach.
	Build, Initializer string
	// Source is the beginning of Build that is the same whichever release builds the source.
	Source string
	// Functions has the user's functions, by the path of their file as package runtime reports it.
	Functions map[string][]Function
	// Instances has the places that use a generic function as a value, likewise. The compiler may put a closure there.
	Instances map[string][]Function
	// Methods has the hashes of the user's methods that are used as values, by their names in package runtime.
	Methods map[string]string
	// Random has the fields, as TYPE.FIELD, and the variables to which initialization may give data that depends on the
	// time or on randomness. The value is true if a closure may have captured that data.
	Random map[string]bool
	// ArgReaders has the paths of the packages outside the standard library that read os.Args.
	ArgReaders []string

	// Heap shows the data of closures. If it is nil, a closure with data is assumed to have changed.
	Heap Heap
	// TypesByString returns the module's pointer types that reflect prints as the given text. It may be nil.
	TypesByString func(string) []reflect.Type
	// KeepsMonotonic is set if the monotonic clock goes on across an upgrade, so that saved readings stay valid.
	KeepsMonotonic bool

	savable map[reflect.Type]bool // the types for which reachesUnsavable is known to be false
}

// Variable is a package variable.
type Variable struct {
	// Name is PACKAGE.NAME.
	Name string
	// Pointer is its address. For a library's variable, it may have another type with the same layout.
	Pointer any
	// Definition is a hash of the source code that initializes it.
	Definition string
	// Ignored is set if resetting the variable loses nothing.
	Ignored bool
	// Library is set unless the variable is the user's.
	Library bool
}

// NamedFunction is a function without captured variables.
type NamedFunction struct {
	// Name finds it in the next version. Hash is as in Function.
	Name, Hash string
	Value      any
}

// Function is a function or function literal of the user's.
type Function struct {
	FirstLine, LastLine int
	// Hash covers its source code, and that of the declarations that it uses.
	Hash string
}

// Heap gives access to the garbage collector's view of memory, which needs no types.
type Heap interface {
	// Object returns the object that contains p. size is 0 if p does not point into the heap.
	Object(p unsafe.Pointer) (base unsafe.Pointer, size uintptr)
	// Pointers returns the offsets of an object's pointers, in increasing order.
	Pointers(base unsafe.Pointer, size uintptr) []uintptr
}
