package raftfsm

import (
	"go/ast"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

var (
	// encodingMethod matches the methods that a library may call on a value that Persist gives it.
	encodingMethod = regexp.MustCompile(`^(Marshal[A-Z]?\w*|GobEncode|CodecEncodeSelf|EncodeMsgpack|WriteTo)$`)
	// lockFreeLibrary matches the import paths of libraries that take no lock of the machine's.
	lockFreeLibrary = regexp.MustCompile(`/raft$|msgpack|/codec$|protobuf|errors$|log(rus)?$|/zap$`)
)

// PersistLocks reports whether Persist may synchronize with Apply. In doubt it does: a function value, or a library's
// container, may take a lock.
func (m *Machine) PersistLocks() bool {
	s := m.source
	creation := s.Reach(m.Constructor, m.Apply, m.Snapshot)
	roots := []*types.Func{gotypes.Method(resultOf(m.Snapshot), "Persist")}
	code := s.reachWith(creation, roots...)
	if len(code) == 0 { // it is a library's
		return true
	}

	seen := map[types.Type]bool{}
	for call := range gosource.Nodes[*ast.CallExpr](code...) {
		for _, arg := range call.Args {
			roots = appendEncoders(roots, s.Info.TypeOf(arg), seen)
		}
	}

	// An empty interface may hold any of the machine's types.
	if slices.ContainsFunc(slices.Collect(maps.Keys(seen)), isEmptyInterface) {
		for _, o := range s.Uses(creation...) {
			roots = appendEncoders(roots, o.Type(), seen)
		}
	}

	for _, o := range s.Uses(slices.DeleteFunc(s.reachWith(creation, roots...), s.leaksUnlocked)...) {
		if s.maySynchronize(o) {
			return true
		}
	}
	return false
}

func isEmptyInterface(t types.Type) bool {
	i, ok := t.Underlying().(*types.Interface)
	return ok && i.Empty()
}

// leaksUnlocked reports whether decl is an accessor that returns a map without copying it. Its lock has ended when the
// caller reads the map.
func (s *Source) leaksUnlocked(decl ast.Node) bool {
	fn, ok := decl.(*ast.FuncDecl)
	if !ok || fn.Body == nil || len(fn.Body.List) == 0 {
		return false
	}
	exit, ok := fn.Body.List[len(fn.Body.List)-1].(*ast.ReturnStmt)
	if !ok || len(exit.Results) == 0 {
		return false
	}

	receiver := s.Info.Defs[fn.Name].(*types.Func).Signature().Recv()
	_, isField := exit.Results[0].(*ast.SelectorExpr)
	isLive := (&writeFinder{Source: s, shared: map[types.Object]bool{receiver: true}}).isShared(exit.Results[0])
	return isField && isLive && gotypes.Is[*types.Map](s.Info.TypeOf(exit.Results[0]))
}

// appendEncoders appends the encoding methods of t and of the types within it.
func appendEncoders(methods []*types.Func, t types.Type, seen map[types.Type]bool) []*types.Func {
	if t == nil || seen[t] {
		return methods
	}
	seen[t] = true

	if named, ok := types.Unalias(t).(*types.Named); ok {
		for method := range named.Methods() {
			if encodingMethod.MatchString(method.Name()) {
				methods = append(methods, method)
			}
		}
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for f := range u.Fields() {
			methods = appendEncoders(methods, f.Type(), seen)
		}
	case interface{ Elem() types.Type }:
		methods = appendEncoders(methods, u.Elem(), seen)
	}
	return methods
}

func (s *Source) maySynchronize(o types.Object) bool {
	switch o := o.(type) {
	case *types.Var:
		switch o.Type().Underlying().(type) {
		case *types.Chan, *types.Signature:
			return true
		}
	case *types.Func:
		if o.Pkg() == nil || o.Pkg() == s.Root.Types || s.FuncDecl(o) != nil {
			return false
		}
		first, _, _ := strings.Cut(o.Pkg().Path(), "/")
		return first == "sync" || strings.Contains(first, ".") && !lockFreeLibrary.MatchString(o.Pkg().Path())
	}
	return false
}
