package upgrade

import (
	"go/ast"
	"go/types"
	"reflect"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// Findings.Retention lists which fields, hooks and variables an upgrade keeps, as far as the source shows. The module
// carries it in a section, so that readers can compare two versions without running them.

// noteRetention adds a type of the state to Findings.Retention, if it is a struct of the user's.
func (c *stateChecker) noteRetention(t types.Type) {
	s, isStruct := t.Underlying().(*types.Struct)
	if !isStruct || s.NumFields() == 0 || !c.IsEditable(s.Field(0)) {
		return
	}

	r := &c.found.Retention
	for i := range s.NumFields() {
		if name := s.Field(i).Name(); state.Skipped(reflect.StructTag(s.Tag(i))) {
			insertSorted(&r.Tagged, structName(t)+"."+name)
		} else {
			insertSorted(&r.Saved, name)
		}
	}
}

// noteHooks adds a hash of each possible hook of the user's to Findings.Retention. It takes the hooks of all types, and
// not only of the state's: a hook may be reached only through an interface or another marshaler, and a new field can
// make an upgrade begin to call it.
func (a *Analysis) noteHooks(d *digester) {
	marshalers := map[ast.Node][]ast.Node{} // by the declaration of their type
	hooks := map[string][]ast.Node{}
	for _, decl := range a.Functions() {
		method, _ := a.Info.Defs[decl.Name].(*types.Func)
		if method == nil || gotypes.Receiver(method) == nil || !marshalerName.MatchString(method.Name()) {
			continue
		}

		t := gotypes.Receiver(method)
		spec := a.Declaration(t.Obj())
		marshalers[spec] = append(marshalers[spec], decl)
		if isHookName(method.Name()) && !gotypes.Is[*types.Basic](t) { // numbers and strings are saved as such
			hooks[t.Obj().Name()] = append(hooks[t.Obj().Name()], decl)
		}
	}

	// The hash also covers the marshalers of the types that a hook uses, which an encoder such as json.Marshal calls by
	// reflection.
	uses := func(n ast.Node) []ast.Node { return slices.Concat(d.hashNode(n).uses, marshalers[n]) }
	a.found.Retention.Hooks = map[string]string{}
	for name, methods := range hooks {
		a.found.Retention.Hooks[name] = d.hash(ordered.Closure(uses, methods...), "")
	}
}

// marshalerName matches the methods that any encoder may call. It is wider than marshalerPairs, since a hook may use
// JSON or XML.
var marshalerName = regexp.MustCompile(`^(Marshal|Unmarshal|Gob)`)

// isHookName reports whether one of marshalerPairs has a method of this name.
func isHookName(name string) bool {
	return slices.ContainsFunc(marshalerPairs, func(pair *types.Interface) bool {
		return gotypes.Method(pair, name) != nil
	})
}

// structName returns the name of a struct type in messages.
func structName(t types.Type) string {
	if n, ok := t.(*types.Named); ok {
		return n.Obj().Name()
	}
	return "its struct"
}

func insertSorted(list *[]string, name string) {
	if i, found := slices.BinarySearch(*list, name); !found {
		*list = slices.Insert(*list, i, name)
	}
}
