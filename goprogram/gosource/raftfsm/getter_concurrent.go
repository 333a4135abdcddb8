package raftfsm

import (
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// neverGetter matches the methods that belong to Raft's goroutine, and the methods that wait. Only their names exclude
// them, since they need not write anything.
var neverGetter = regexp.MustCompile(`^(Apply|Restore|Snapshot|Wait)([A-Z0-9]|$)`)

// Getter is a method of Type, which may be promoted.
type Getter struct {
	Type   *types.Named
	Method *types.Func
}

// ConcurrentGetters returns the methods that a server's handlers may call while Apply runs, for a test of data races.
// They are the machine's getters, and the getters of its fields that take a lock. Unlike IsGetter, it admits methods
// that fill a cache or read local data.
//
// isLocal is as for IsGetter. A method in ignored is left out, and one that isQuery accepts counts as a getter.
func (m *Machine) ConcurrentGetters(isLocal func(types.Object) bool, ignored map[types.Object]bool,
	isQuery func(*types.Func) bool) (getters []Getter) {
	s, state := m.source, m.replicated(isLocal)
	for _, t := range ordered.Add(m.Types(), m.fieldTypes()...) {
		for selection := range types.NewMethodSet(types.NewPointer(t)).Methods() {
			fn := selection.Obj().(*types.Func).Origin()
			if !fn.Exported() || ignored[fn] || s.FuncDecl(fn) == nil {
				continue
			}

			// A field without a lock of its own relies on the machine's.
			isShared := slices.Contains(m.Types(), t) || s.Whole().Of(effects.Locks, s.FuncDecl(fn)) >= effects.Likely
			if isShared && (isQuery(fn) || state.isReader(fn)) {
				getters = append(getters, Getter{Type: t, Method: fn})
			}
		}
	}
	return getters
}

// fieldTypes returns the user's types that the machine's fields may hold or point to.
func (m *Machine) fieldTypes() (all []*types.Named) {
	for _, f := range gotypes.Fields(m.Type) {
		methods, isInterface := f.Type().Underlying().(*types.Interface)
		if t, isNamed := types.Unalias(gotypes.WithoutPointer(f.Type())).(*types.Named); isNamed && !isInterface {
			all = append(all, t.Origin())
		}
		if !isInterface || methods.Empty() {
			continue
		}

		for _, p := range m.source.UserPackages {
			for _, name := range gotypes.Objects[*types.TypeName](p.Types) {
				t, isNamed := name.Type().(*types.Named)
				if isNamed && t.TypeParams() == nil && types.Implements(types.NewPointer(t), methods) {
					all = append(all, t)
				}
			}
		}
	}
	return all
}

// isReader reports whether a method returns a value, and is neither a property, a test's helper nor a command.
func (r *replicatedState) isReader(method *types.Func) bool {
	s, name := r.source, method.Name()
	results, _ := gotypes.Results(method)
	isForTests := s.IsTest(method.Pos()) || metadata.PropertyName(name) != ""
	if len(results) == 0 || isForTests || neverGetter.MatchString(name) || s.Failure != nil {
		return false
	}

	// A name like a command's decides only if the method may have an effect: the first word of CommitIndex is no verb.
	if effects.IsCommandName(name) && s.Whole().Of(effects.Changes|effects.Files, s.FuncDecl(method)) != effects.No {
		return false
	}

	// A method that uses package raft needs a running Raft, and one that calls Apply or the like is no getter.
	takesReadLock := false
	for _, o := range s.Uses(s.reachWith(s.Reach(r.Constructor), method)...) {
		if fn, ok := o.(*types.Func); ok {
			needsRaft := fn.Pkg() == r.logType.Obj().Pkg() && fn.Pkg() != s.Root.Types
			if needsRaft || slices.Contains([]*types.Func{r.Apply, r.ApplyBatch, r.Snapshot, r.Restore}, fn) {
				return false
			}
			takesReadLock = takesReadLock || fn.Name() == "RLock"
		}
	}

	// A method that writes saved state is a command, unless it does so under a read lock. Such a write, as for the
	// removal of an expired key, is a likely race.
	_, writes := s.Whole().WrittenFields(s.FuncDecl(method), func(f *types.Var) bool { return r.saved[f] })
	return !writes || takesReadLock
}
