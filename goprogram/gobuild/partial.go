package gobuild

import (
	"fmt"
	"go/types"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Behind the user's own Raft, the caller of a method gets its results as Go values. A reply of Lockstep's may omit a
// part of them, such as an unexported field. Two replicas could then differ unseen, so twins compare the results of
// such "partial" methods in memory.

// partialMethods returns the names of the methods whose replies may omit a part of their results.
func (c *typeClassifier) partialMethods(p *program) (names []string) {
	for _, m := range p.methods {
		results, _ := gotypes.Results(m.fn)
		if slices.ContainsFunc(results, func(t types.Type) bool { return c.isPartial(t, map[types.Type]bool{}) }) {
			names = append(names, m.name)
		}
	}
	return names
}

// isPartial reports whether two different values of t may have the same encoding in a reply.
func (c *typeClassifier) isPartial(t types.Type, seen map[types.Type]bool) bool {
	if seen[t] || gotypes.IsMessage(t) {
		return false
	}
	seen[t] = true

	// The text of a library's type, such as a time, is taken for its whole value. The user's own MarshalText may mask a
	// part.
	if n, ok := types.Unalias(t).(*types.Named); ok && gotypes.IsText(t) {
		return slices.Contains(userPackagePaths(c.Code), n.Obj().Pkg().Path())
	}

	if c.isJSONValue(t) {
		return true
	}

	switch u := t.Underlying().(type) {
	case *types.Interface:
		return true
	case *types.Map:
		return c.isPartial(u.Key(), seen) || c.isPartial(u.Elem(), seen)
	case interface{ Elem() types.Type }:
		return c.isPartial(u.Elem(), seen)
	case *types.Struct:
		for i := range u.NumFields() {
			if f := u.Field(i); !codec.Sent(f.Exported(), reflect.StructTag(u.Tag(i))) || c.isPartial(f.Type(), seen) {
				return true
			}
		}
	}
	return false
}

// appendKeepReply appends to file the declarations by which a module for twins keeps the results of its partial methods
// in memory.
func (g *generator) appendKeepReply(file []byte, p *program) []byte {
	partial := g.classifier.partialMethods(p)
	if len(partial) == 0 {
		return file
	}

	file = append(file, "\nfunc init() { guest.KeepReply = twin.KeepReply }\n"...)

	// The changes of a query are discarded, and the kept results with them. So each partial query is also exported as
	// an update.
	for i, m := range p.methods {
		if m.kind == query && slices.Contains(partial, m.name) {
			file = fmt.Appendf(file,
				"\n//go:wasmexport canister_update_%s\nfunc keptQuery%d() { guest.Query(%[2]d) }\n",
				metadata.QueryPrefix+m.name, i)
		}
	}
	return file
}
