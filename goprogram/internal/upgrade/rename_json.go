package upgrade

import (
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// jsonChecker warns of the renamed fields whose names in JSON follow their names in Go.
type jsonChecker struct {
	*Analysis
	former map[*types.Var][]string
	warned map[*types.Var]bool

	// method is being visited: its results if isResult is set, and otherwise its parameters.
	method   *types.Func
	isResult bool
	seen     map[types.Type]bool
}

// checkJSONNames warns of each rename that changes what clients send or get.
func (a *Analysis) checkJSONNames(former map[*types.Var][]string) {
	c := &jsonChecker{Analysis: a, former: former, warned: map[*types.Var]bool{}}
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

	// An argument with an unknown field fails, so only a changed result refuses the upgrade.
	verb, flag := "send", ""
	if c.isResult {
		verb = "get"
		flag = ", and upgrade with --accept broken-clients"
	}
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
