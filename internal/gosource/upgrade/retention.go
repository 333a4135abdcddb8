package upgrade

import (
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

	isBinaryHook := func(pair *types.Interface) bool {
		return pair != gotypes.TextCodec && types.Implements(types.NewPointer(t), pair)
	}
	if hasMarshaler(t) && slices.ContainsFunc(marshalerPairs, isBinaryHook) {
		insertSorted(&r.Hooked, structName(t))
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
