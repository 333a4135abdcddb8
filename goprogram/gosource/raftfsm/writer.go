package raftfsm

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A method that changes replicated fields outside Apply changes them on one replica only. Tests send every change
// through the log, so they cannot show that divergence. This file finds such methods in the source.

// lifecycleName matches the methods that run before Raft starts, or after it has stopped. Only the whole name counts,
// since CloseAccount is an ordinary command.
var lifecycleName = regexp.MustCompile(`^(Open|Init|Start|Close|Stop|Shutdown)$`)

// writers returns the methods in the list that write replicated fields, and that may run outside the log. A method that
// no code calls counts, since the server may be in a package that is not loaded.
func (r *replicatedState) writers(methods []*types.Func) (found []*types.Func) {
	s, entries := r.source, r.entryPoints()
	code := s.conservativeReach(entries)
	callbacks, inside := s.libraryCallbacks(code), map[ast.Node]bool{}
	for _, decl := range code {
		inside[decl] = true
	}

	for _, method := range methods {
		decl := s.FuncDecl(method)
		if decl == nil || s.IsTest(decl.Pos()) || lifecycleName.MatchString(method.Name()) || callbacks[method.Name()] {
			continue
		}

		// A helper that only Raft's methods and the constructors reach is part of them.
		isOutside := func(fn *types.Func) bool { return !inside[s.Declaration(fn)] }
		if !slices.ContainsFunc(s.withCallers(method, entries), isOutside) {
			continue
		}
		if _, writes := s.Whole().WrittenFields(decl, r.has, entries...); writes {
			found = append(found, method)
		}
	}
	return found
}

// decoderName matches the methods that a codec calls while Apply or Restore decodes a value.
var decoderName = regexp.MustCompile(`^(Unmarshal|GobDecode$|CodecDecodeSelf$|DecodeMsgpack$)`)

// conservativeReach is like Reach, but includes all initializers, all decoding methods, and all implementations of the
// user's interfaces that are called. Reach would miss a type of command that is mentioned only where it is registered
// with a codec.
func (s *Source) conservativeReach(roots []*types.Func) []ast.Node {
	r := &reach{Source: s, seen: map[types.Object]bool{}}
	for _, o := range s.Uses(s.Reach(roots...)...) {
		r.add(o)
	}
	for _, fn := range roots {
		r.add(fn)
	}
	for _, decl := range s.Functions() {
		if decl.Recv != nil && decoderName.MatchString(decl.Name.Name) {
			r.add(s.Info.Defs[decl.Name])
		}
	}

	r.complete()
	for i := 0; i < len(r.calledMethods); i++ {
		if s.Owns(r.calledMethods[i].Pkg()) {
			for _, fn := range s.Implementations(r.calledMethods[i]) {
				r.add(fn)
			}
			r.complete()
		}
	}
	return slices.Concat(r.code, s.Initializers())
}

// entryPoints returns all constructors, and the functions that Raft calls on any machine, since one may wrap m.
func (m *Machine) entryPoints() (entries []*types.Func) {
	all := append(m.allConstructors(), m.Constructor)
	for _, other := range append(m.source.machines(), m) {
		all = append(all, other.Code()...)
		all = append(all, gotypes.Method(other.Type, "StoreConfiguration"))
	}

	for _, fn := range all {
		if fn != nil {
			entries = append(entries, fn.Origin())
		}
	}
	return entries
}

// allConstructors returns the functions of the machine's package that create it or its Base.
func (m *Machine) allConstructors() (all []*types.Func) {
	for _, t := range m.Types() {
		all = append(all, m.source.constructorsOf(t, t.Obj().Pkg())...)
	}
	return all
}

// withCallers returns fn and its transitive callers outside tests. It does not go on to the callers of the functions in
// last. It follows no interface: the Set that a server calls is usually that of another type, which proposes a command.
func (s *Source) withCallers(fn *types.Func, last []*types.Func) []*types.Func {
	return ordered.Closure(func(callee *types.Func) (callers []*types.Func) {
		if slices.Contains(last, callee) {
			return nil
		}
		for _, use := range s.References(callee) {
			if decl := gosource.Around[*ast.FuncDecl](s.Code, use); decl != nil && !s.IsTest(use.Pos()) {
				callers = append(callers, s.Info.Defs[decl.Name].(*types.Func))
			}
		}
		return callers
	}, fn.Origin())
}

// libraryCallbacks returns the names of the methods in the interface parameters of the libraries' functions that code
// uses. A library may call them back, as heap.Push calls Push.
func (s *Source) libraryCallbacks(code []ast.Node) map[string]bool {
	names := map[string]bool{}
	for _, o := range s.Uses(code...) {
		fn, isFunction := o.(*types.Func)
		if !isFunction || s.Owns(fn.Pkg()) {
			continue
		}
		for param := range fn.Signature().Params().Variables() {
			if required, ok := param.Type().Underlying().(*types.Interface); ok {
				for method := range required.Methods() {
					names[method.Name()] = true
				}
			}
		}
	}
	return names
}
