package raftfsm

import (
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// IsGetter reports whether a method of the machine or its Base only returns replicated state. The build makes a query
// of such a method, and twins compare its replies. isLocal reports whether a field, a package variable or a library's
// function belongs to one replica.
//
// If it is in doubt what a method reads, the method is no getter: a reply that differs would be a violation, and twins
// compare the fields anyway. A method that is named like a command is no getter either, even if it writes nothing,
// since a reply such as that of SnapshotState need not be equal on two replicas. But an unknown write is tolerated:
// most libraries' containers would cause one, and a query's changes are discarded.
func (m *Machine) IsGetter(method *types.Func, isLocal func(types.Object) bool) bool {
	if !m.returnsReplicated(method, isLocal) {
		return false
	}
	s := m.source
	return !slices.ContainsFunc(s.Whole().Sites(effects.Changes, s.FuncDecl(method)), func(site effects.Site) bool {
		return site.Answer >= effects.Likely && site.IsThroughReceiver()
	})
}

// returnsReplicated reports whether a method is a getter, apart from its writes.
func (m *Machine) returnsReplicated(method *types.Func, isLocal func(types.Object) bool) bool {
	s := m.source
	results, _ := gotypes.Results(method)
	isForDisplay := slices.Contains([]string{"String", "GoString", "Error"}, method.Name()) // it may print addresses
	if len(results) == 0 || isForDisplay || s.FuncDecl(method) == nil || effects.IsCommandName(method.Name()) {
		return false
	}

	// Neither the code that the method reaches nor the types of its results may have anything local.
	for _, o := range s.Uses(s.reachWith(s.Reach(m.Constructor), method)...) {
		if m.describesReplica(o) || isLocal(o) {
			return false
		}
	}
	for _, t := range ordered.Closure(gotypes.Parts, results...) {
		if slices.ContainsFunc(gotypes.Fields(t), func(f *types.Var) bool { return isLocal(f) }) {
			return false
		}
	}
	return true
}

// describesReplica reports whether o is local without a directive: a channel, or a function of raft or for metrics.
func (m *Machine) describesReplica(o types.Object) bool {
	switch o := o.(type) {
	case *types.Var:
		return gotypes.Is[*types.Chan](o.Type()) && o.IsField()
	case *types.Func:
		isImported := o.Pkg() != nil && o.Pkg() != m.source.Root.Types
		return isImported && (o.Pkg() == m.logType.Obj().Pkg() || readsMetric(o))
	}
	return false
}

// readsMetric reports whether the result of fn may describe one process, as a metric or a statistic of the runtime
// does. A program's own package for metrics has only its name to show that, so this errs towards a method that is no
// getter.
func readsMetric(fn *types.Func) bool {
	path, results := fn.Pkg().Path(), fn.Signature().Results()
	if results.Len() == 0 {
		return false
	}
	isNumberOrText := gotypes.Is[*types.Basic](results.At(0).Type())
	return path == "runtime" || strings.HasSuffix(path, "metrics") ||
		(library.Of(path).Is(library.Metrics) && isNumberOrText)
}
