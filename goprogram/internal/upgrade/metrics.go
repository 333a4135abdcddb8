package upgrade

import (
	"cmp"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// findMetrics returns state.Config.Metrics: the packages, watched variables and types that hold only the metrics of a
// known library, such as Prometheus. An upgrade may reset those, as the restart of a process does.
func (s *Source) findMetrics(watched []Variable) state.Metrics {
	m := state.Metrics{Packages: map[string]string{}, Variables: map[string]string{}, Types: map[string]string{}}
	for _, l := range s.All {
		if library := library.MetricsLibraryOf(l.ImportPath); library != "" && !l.Standard && !l.IsUsers() {
			m.Packages[l.ImportPath] = library
		}
	}

	for _, v := range watched {
		if library := s.metricsIn(v.Var.Type(), 0); library != "" {
			m.Variables[v.Name] = library
		}
	}

	for _, o := range s.Info.Uses {
		if _, isType := o.(*types.TypeName); !isType {
			continue
		}
		if named, ok := types.Unalias(o.Type()).(*types.Named); ok {
			if library := s.libraryOfMetric(named); library != "" {
				m.Types[s.variableName(named.Obj())] = library
			}
		}
	}
	return m
}

// metricsIn returns the library of the first metric in t, or "" unless t holds nothing but metrics and locks. A map or
// slice of metrics does not count, since its keys or its length may be data.
func (s *Source) metricsIn(t types.Type, depth int) (library string) {
	const maxDepth = 8 // a type may contain itself
	if named, ok := types.Unalias(t).(*types.Named); ok {
		library = s.libraryOfMetric(named)
	}
	if library != "" || depth == maxDepth {
		return library
	}

	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return s.metricsIn(u.Elem(), depth+1)
	case *types.Array:
		return s.metricsIn(u.Elem(), depth+1)
	case *types.Struct:
		for f := range u.Fields() {
			inField := s.metricsIn(f.Type(), depth+1)
			if inField == "" && !isLockOrWaitGroup(f.Type()) {
				return ""
			}
			library = cmp.Or(library, inField)
		}
	}
	return library
}

// libraryOfMetric returns the library of a metric or registry, and "" for any other type.
func (s *Source) libraryOfMetric(t *types.Named) string {
	pkg := t.Obj().Pkg()
	if pkg == nil || s.Owns(pkg) {
		return ""
	}
	library := library.MetricsLibraryOf(pkg.Path())
	if library == "" {
		return ""
	}

	switch u := t.Underlying().(type) {
	case *types.Struct: // labels and options have no methods
		if types.NewMethodSet(types.NewPointer(t)).Len() > 0 {
			return library
		}
	case *types.Interface: // an expvar.Var is any value with a String method
		if library != "expvar" && len(s.Implementers(u)) == 0 { // an implementation of the user's may hold data
			return library
		}
	}
	return ""
}
