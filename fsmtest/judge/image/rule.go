package image

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
)

// Rule says which parts of a machine are its state, for cluster fuzz and fsmtest, and reads images accordingly. It
// matches the rules for twins under WebAssembly (package gostate), except that connections, files, timers and the like
// are local, and so not compared. Its methods may be called concurrently.
type Rule struct {
	// Modules has the paths of the user's modules.
	Modules []string
	// Package is the import path of the package that holds lockstepFSM. Directives name its types without a prefix.
	Package string
	// Local has the names that directives declare local: "import/path.Type.field", or "import/path.Type" for all values
	// of a type. Type is empty for a field of a struct without a name.
	Local []string
	// Scratch names fields in the same way. Each field holds a batch or a transaction whose writes the next command
	// discards.
	Scratch []string

	// SkipOwnLoggers makes a type of the user's local if its name ends in "Logger", as it is in a library.
	SkipOwnLoggers bool
	// StrictTrees compares two more facts about a binary tree: its shape if it looks like an expression, and the
	// element at which a pointer enters it.
	StrictTrees bool
}

// Read returns the image of a machine, or of the package variable that value points to. The root is read even if
// Local names its type. Read may panic with TooLarge.
func (r *Rule) Read(value any) (*Image, Survey) { return r.ReadAt(value, time.Time{}) }

// ReadAt is like Read, for a machine whose clock shows now. Rows may have expired by then.
func (r *Rule) ReadAt(value any, now time.Time) (*Image, Survey) {
	var s Survey
	out := r.compiled().read(&s, func(w *walker) *Image {
		w.now = now
		return w.walkRoot(reflect.ValueOf(value))
	})
	return out, s
}

// Reply returns the image of a result of Apply. A pointer to the machine is not followed.
func (r *Rule) Reply(value any) *Image {
	if value == nil {
		return nilImage
	}
	return r.compiled().read(nil, func(w *walker) *Image {
		w.inReply = true
		return w.walkAny(value)
	})
}

// SumWithLayout returns a hash of a value that includes the shapes of its trees and the order within its heaps. Those
// can decide later results, such as which of two equal priorities comes first. So can random number generators and
// fields with the tag lockstep:"-", which it includes too.
func (r *Rule) SumWithLayout(value any) (sum uint64) {
	r.compile(true).read(nil, func(w *walker) *Image {
		sum = w.walkRoot(reflect.ValueOf(value)).Sum
		for _, element := range slices.Concat(w.heaps...) {
			sum = Mix(sum, element.Sum)
		}
		return nilImage // nothing to normalize
	})
	return sum
}

// HoldsState reports whether SumWithLayout can tell two values of type t apart.
func (r *Rule) HoldsState(t reflect.Type) bool { return !r.compile(true).isStateless(t) }

// compiledRule is a Rule with its caches for the types that it has met.
type compiledRule struct {
	Rule
	// withLayout is set for SumWithLayout. The walk then enters random number generators, and fields with the tag
	// lockstep:"-".
	withLayout bool

	infos sync.Map // maps reflect.Type to *typeInfo
	plain sync.Map // maps reflect.Type to the result of isPlain
}

// compiledRules maps the text of each Rule to its *compiledRule, so that equal Rules share their caches.
var compiledRules sync.Map

func (r *Rule) compiled() *compiledRule { return r.compile(false) }

// compile returns the compiledRule for r.
func (r *Rule) compile(withLayout bool) *compiledRule {
	key := fmt.Sprint(*r, withLayout)
	known, ok := compiledRules.Load(key)
	if !ok {
		known, _ = compiledRules.LoadOrStore(key, &compiledRule{Rule: *r, withLayout: withLayout})
	}
	return known.(*compiledRule)
}

// read returns the image that root builds, and fills in the survey unless that is nil.
func (r *compiledRule) read(survey *Survey, root func(*walker) *Image) *Image {
	// A library may have unmapped memory that the walk reads. The fault must be a panic, which the reader of a database
	// recovers, and not a crash.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))

	for {
		var w *walker
		var out *Image
		retryWalk(func(isLast bool) {
			w = r.newWalker(&locks{skipBusy: isLast})
			defer w.locks.release()
			if w.survey = survey; survey != nil {
				*survey = Survey{}
			}
			out = root(w)

			if w.needsSecond {
				w = w.second()
				out = root(w)
			}
		})

		// The walk that first finds a type with an index field in a heap must be repeated; see normalizer.prepare.
		if out, ok := w.normalize(out); ok {
			if survey != nil {
				survey.finish()
			}
			return out
		}
	}
}

func (r *compiledRule) isInModules(pkg string) bool {
	return slices.ContainsFunc(r.Modules, func(m string) bool { return pkg == m || strings.HasPrefix(pkg, m+"/") })
}

// isOwn reports whether a package is the user's.
func (r *compiledRule) isOwn(pkg string) bool {
	return pkg != "" && (pkg == r.Package || r.isInModules(pkg) || r.isInModules(strings.TrimSuffix(pkg, "_test")))
}

// nameOf returns the name of a type in a directive, or "" if it has none.
func (r *compiledRule) nameOf(t reflect.Type) string {
	if t.Name() == "" || t.PkgPath() == r.Package {
		return withoutArguments(t.Name())
	}
	return withoutArguments(t.String())
}

func withoutArguments(typeName string) string {
	name, _, _ := strings.Cut(typeName, "[")
	return name
}
