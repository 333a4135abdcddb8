package upgrade

import (
	"go/ast"
	"go/types"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/guest/state"
)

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

// noteHooks adds the user's binary marshalers to Findings.Retention. It takes those of all types, since one may be
// reached only through an interface or another marshaler, and a new field can make an upgrade begin to call it.
func (a *Analysis) noteHooks(d *digester) {
	code := map[string][]ast.Node{}
	for _, name := range []string{"MarshalBinary", "UnmarshalBinary", "GobEncode", "GobDecode"} {
		for _, method := range a.MethodsNamed(name) {
			if receiver, decl := gotypes.Receiver(method), a.FuncDecl(method); receiver != nil && decl != nil {
				code[receiver.Obj().Name()] = append(code[receiver.Obj().Name()], decl)
			}
		}
	}

	a.found.Retention.Hooks = map[string]string{}
	for name, methods := range code {
		a.found.Retention.Hooks[name] = d.hash(d.closure(methods...), "")
	}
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
