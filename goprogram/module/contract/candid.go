package contract

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// OfInterface approximates the Contract of a Go package from its Candid interface, or returns nil if that is invalid.
// The interface shows neither which structs are embedded, nor the case and the underscores of a name in JSON.
func OfInterface(did string) *Contract {
	d, err := candid.Parse(did)
	if err != nil {
		return nil
	}

	c := &converter{tags: tagsIn(did), known: map[*candid.Type]clientjson.Ref{}}
	sent, received := map[string]*clientjson.Method{}, map[string]*clientjson.Method{}
	for _, name := range slices.Sorted(maps.Keys(d.Methods)) {
		sent[name] = c.method(d.Methods[name].Args)
		received[name] = c.method(withoutError(d.Methods[name].Results))
	}
	return Parse([]byte(Tables{Sent: &clientjson.Table{Shapes: c.shapes, Methods: sent},
		Received: &clientjson.Table{Shapes: c.shapes, Methods: received}}.Encode()))
}

// tagsIn returns the names in JSON that the comments of an interface list, for any struct.
func tagsIn(did string) (names []string) {
	for line := range strings.Lines(did) {
		var tags map[string]string
		_, list, found := strings.Cut(line, "//lockstep:tags ")
		if found && json.Unmarshal([]byte(list), &tags) == nil {
			names = slices.AppendSeq(names, maps.Keys(tags))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// withoutError returns the results that a method has in Go, but for a final error.
func withoutError(results []*candid.Type) []*candid.Type {
	if len(results) != 1 || results[0].Resolved().Kind != candid.Variant {
		return results
	}

	cases := results[0].Resolved().Fields
	i := slices.IndexFunc(cases, func(f candid.Field) bool { return f.Name == "Ok" })
	if i < 0 {
		return results
	}

	switch ok := cases[i].Type.Resolved(); {
	case ok.Kind == candid.Null:
		return nil
	case clientjson.IsTuple(ok):
		results = nil
		for _, f := range ok.Fields {
			results = append(results, f.Type)
		}
		return results
	}
	return []*candid.Type{cases[i].Type}
}

// converter makes shapes of Candid types.
type converter struct {
	tags   []string
	shapes []clientjson.Shape
	known  map[*candid.Type]clientjson.Ref
}

func (c *converter) method(types []*candid.Type) *clientjson.Method {
	m := new(clientjson.Method)
	for _, t := range types {
		m.Params = append(m.Params, c.ref(t))
	}
	return m
}

func (c *converter) ref(t *candid.Type) clientjson.Ref {
	t = t.Resolved()
	if r, isKnown := c.known[t]; isKnown {
		return r
	}

	// The entry comes first, since t may contain itself.
	r := clientjson.Ref(len(c.shapes))
	c.known[t] = r
	c.shapes = append(c.shapes, clientjson.Shape{})
	s := c.shape(t)
	c.shapes[r] = s
	return r
}

func (c *converter) shape(t *candid.Type) clientjson.Shape {
	switch {
	case t.Kind == candid.Bool:
		return clientjson.Shape{Kind: clientjson.Bool}
	case t.Kind.IsInteger() && t.Kind.Bits() > 0:
		return clientjson.Shape{Kind: clientjson.Integer, Range: t.Kind}
	case t.Kind == candid.Float32 || t.Kind == candid.Float64:
		return clientjson.Shape{Kind: clientjson.Float}
	case t.Kind == candid.Text:
		return clientjson.Shape{Kind: clientjson.String}
	case t.IsGoTime() && len(t.Fields) == 1:
		return clientjson.Shape{Kind: clientjson.Integer, Range: candid.Int64}
	case t.IsGoTime():
		return clientjson.Shape{Kind: clientjson.Time}
	case clientjson.IsBlob(t):
		return clientjson.Shape{Kind: clientjson.Bytes}
	case t.Kind == candid.Opt:
		return clientjson.Shape{Kind: clientjson.Pointer, Elem: c.ref(t.Elem)}
	case t.Kind == candid.Vec && clientjson.IsTuple(t.Elem.Resolved()) && len(t.Elem.Resolved().Fields) == 2:
		pair := t.Elem.Resolved().Fields
		return clientjson.Shape{Kind: clientjson.Map, Key: c.ref(pair[0].Type), Elem: c.ref(pair[1].Type)}
	case t.Kind == candid.Vec:
		return clientjson.Shape{Kind: clientjson.Slice, Elem: c.ref(t.Elem)}
	case t.Kind == candid.Record && !clientjson.IsValue(t):
		return c.object(t)
	}
	return clientjson.Shape{Kind: clientjson.Custom}
}

func (c *converter) object(t *candid.Type) clientjson.Shape {
	s := clientjson.Shape{Kind: clientjson.Struct}
	for _, f := range t.Fields {
		name := f.String()
		if i := slices.IndexFunc(c.tags, func(tag string) bool { return t.GoField(tag) == name }); i >= 0 {
			name = c.tags[i]
		}
		s.Fields = append(s.Fields, clientjson.Field{Name: name, Path: []uint32{f.ID}, Shape: c.ref(f.Type)})
	}
	return s
}
