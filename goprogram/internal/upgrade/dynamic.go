package upgrade

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// To load a value in an interface, the new version must find the value's dynamic type by its saved name. This file
// warns of the types that it could not find, and describes aliases, package names and durations, which reflection does
// not show.

// checkAssertions warns of the types that the state's interfaces seem to hold, and that an upgrade cannot load, such as
// a type that a function declares. The module lists only the DeclaredTypes. A type assertion is the evidence, unless
// its operand is a variable: that is usually a parameter, as in a heap's Push.
func (s *Source) checkAssertions() {
	var listed []*types.TypeName
	for _, p := range s.UserPackages {
		for _, n := range p.DeclaredTypes() {
			if named, ok := gotypes.WithoutPointer(n.Type()).(*types.Named); ok {
				listed = append(listed, named.Obj())
			}
		}
	}

	for a := range gosource.Nodes[*ast.TypeAssertExpr](s.Files...) {
		if a.Type == nil || s.IsGenerated(a.Pos()) {
			continue
		}
		_, isVariable := ast.Unparen(a.X).(*ast.Ident)
		t, ok := gotypes.WithoutPointer(s.Info.TypeOf(a.Type)).(*types.Named)
		_, isPointer := types.Unalias(s.Info.TypeOf(a.Type)).(*types.Pointer)
		if ok && isPointer && t.TypeArgs().Len() > 0 && t.Obj().Parent() == t.Obj().Pkg().Scope() {
			continue // an upgrade finds a pointer to a package-level generic type among the module's types
		}
		if ok && !isVariable && s.Owns(t.Obj().Pkg()) && !types.IsInterface(t) && !slices.Contains(listed, t.Obj()) {
			s.warn(a.Pos(), "an upgrade fails while an interface of the state holds the type %s: declare it or, if it "+
				"is generic, an alias of each instance at package level", t.Obj().Name())
		}
	}
}

// aliases returns state.Config.Aliases: the type aliases of the user's packages, and of the libraries that they import.
// An alias under a type's old name lets an upgrade load the values that were saved with that name.
func (s *Source) aliases() map[string]string {
	aliases := map[string]string{}
	for _, user := range s.UserPackages {
		for _, pkg := range append([]*types.Package{user.Types}, user.Types.Imports()...) {
			if s.IsStandard(pkg.Path()) && !s.Owns(pkg) {
				continue
			}
			for _, n := range gotypes.Objects[*types.TypeName](pkg) {
				if target := s.aliasTarget(n); target != "" {
					aliases[s.savedName(pkg, n.Name())] = target
				}
			}
		}
	}
	return aliases
}

// aliasTarget returns the saved name of the defined type that n is an alias of, or "". For a generic alias that passes
// its parameters on, it is the name without type arguments.
func (s *Source) aliasTarget(n *types.TypeName) string {
	alias, isAlias := n.Type().(*types.Alias)
	target, isDefined := types.Unalias(n.Type()).(*types.Named)
	if !isAlias || !isDefined || target.Obj().Pkg() == nil || types.IsInterface(target) {
		return ""
	}

	name := s.savedName(target.Obj().Pkg(), target.Obj().Name())
	arguments := slices.Collect(target.TypeArgs().Types())
	isPassedOn := func(p *types.TypeParam, argument types.Type) bool { return p == argument }
	switch {
	case slices.EqualFunc(slices.Collect(alias.TypeParams().TypeParams()), arguments, isPassedOn):
		return name
	case alias.TypeParams().Len() > 0:
		return ""
	}

	var names []string
	for _, argument := range arguments {
		text := types.TypeString(argument, nil)
		names = append(names, strings.NewReplacer(s.Root.ImportPath+".", ".", ", ", ",").Replace(text))
	}
	return name + "[" + strings.Join(names, ",") + "]"
}

// packageNames returns state.Config.PackageNames.
func (s *Source) packageNames() map[string]string {
	names := map[string]string{}
	for _, l := range s.All {
		if !l.Standard {
			names[l.ImportPath] = l.Name
		}
	}
	return names
}

// durationTypes returns state.Config.Durations: the user's types that are defined as a time.Duration, directly or
// through another such type. Only the declaration shows that, since the underlying type is int64.
func (s *Source) durationTypes() (names []string) {
	durations := map[types.Type]bool{}
	for changed := true; changed; {
		changed = false
		for _, n := range s.Declared() {
			spec, isType := s.Declaration(n).(*ast.TypeSpec)
			if !isType || durations[n.Type()] {
				continue
			}
			base := types.Unalias(s.Info.TypeOf(spec.Type))
			if durations[base] || gotypes.IsNamed(base, "time", "Duration") {
				durations[n.Type()] = true
				names = append(names, n.Pkg().Name()+"."+n.Name())
				changed = true
			}
		}
	}
	return names
}
