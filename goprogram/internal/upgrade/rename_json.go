package upgrade

import (
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// jsonChecker warns of the renames that clients would notice. The tag of a renamed field only concerns the saved state.
// So without a json tag, the field's name in arguments and results changes with its name in Go.
type jsonChecker struct {
	*Analysis
	// former has the former names of each renamed field.
	former map[*types.Var][]string
	// warned has the fields that have had their warning.
	warned map[*types.Var]bool

	// method is the update, query or property whose types are being visited.
	method *types.Func
	// isResult is set while results are visited, and not while parameters are.
	isResult bool
	// seen has the types that were visited with the current value of isResult.
	seen map[types.Type]bool
}

// checkJSONNames warns of each rename that changes what clients send or get.
func (a *Analysis) checkJSONNames(former map[*types.Var][]string) {
	c := &jsonChecker{Analysis: a, former: former, warned: map[*types.Var]bool{}}

	// A field gets one warning. Results come first, since a change there also refuses the upgrade.
	for _, c.isResult = range []bool{true, false} {
		c.seen = map[types.Type]bool{}
		for _, c.method = range a.Methods {
			values := c.method.Signature().Params()
			if c.isResult {
				values = c.method.Signature().Results()
			}
			for v := range values.Variables() {
				c.visit(v.Type())
			}
		}
	}
}

// visit checks the fields that the JSON of a t has. It stops at a type with a marshaler of its own.
func (c *jsonChecker) visit(t types.Type) {
	for _, t := range gotypes.WithElements(t) {
		hasOwnJSON := (c.isResult && gotypes.HasMarshaler(t)) || (!c.isResult && gotypes.Unmarshaler(t) != nil)
		if hasOwnJSON || c.seen[t] {
			return
		}
		c.seen[t] = true

		if s, isStruct := t.Underlying().(*types.Struct); isStruct {
			for i := range s.NumFields() {
				c.visitField(s.Field(i), reflect.StructTag(s.Tag(i)).Get("json"))
			}
		}
	}
}

// visitField checks a field with the given json tag, and the types in it.
func (c *jsonChecker) visitField(f *types.Var, tag string) {
	if tag == "-" {
		return
	}
	embedsStruct := f.Embedded() && gotypes.IsStruct(gotypes.WithoutPointer(f.Type()))
	if f.Exported() || embedsStruct {
		c.visit(f.Type())
	}

	former := c.former[f.Origin()]
	jsonName, _, _ := strings.Cut(tag, ",")
	keepsName := embedsStruct || (jsonName != "" && f.Exported())
	if former == nil || keepsName || c.warned[f.Origin()] {
		return
	}

	// A call whose argument has an unknown field fails visibly, so only a changed result refuses the upgrade.
	verb, flag := "send", ""
	if c.isResult {
		verb = "get"
		flag = ", and upgrade with --accept broken-clients"
	}

	// Clients knew the field by its first exported former name, if it had any.
	exported := slices.IndexFunc(former, token.IsExported)
	switch {
	case exported < 0 && f.Exported() && c.isResult:
		c.warn(f.Pos(), "the field %s was not exported, so the clients of %s now get it: add `json:\"-\"` to keep it "+
			"from them, or `json:%[1]q` if you mean it", f.Name(), c.method.Name())
	case exported < 0:
		return
	case !f.Exported():
		c.warn(f.Pos(), "the field %s is no longer exported, so the clients of %s cannot %s %q any more: add "+
			"`json:\"-\"` if you mean it%s", f.Name(), c.method.Name(), verb, former[exported], flag)
	case !c.isResult && strings.EqualFold(f.Name(), former[exported]): // encoding/json reads a name in any case
		return
	default:
		c.warn(f.Pos(), "the rename changes what the clients of %s %s, from %q to %q: add `json:%[3]q` to keep the "+
			"old name, or `json:%[4]q` if you mean it%s", c.method.Name(), verb, former[exported], f.Name(), flag)
	}
	c.warned[f.Origin()] = true
}
