package proposal

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// DescribeMethods adds the types in a module's interface to the methods of a request. The native search has no Candid
// parser, so it gets the types as a flat table, r.Places, whose elements refer to each other by index.
func DescribeMethods(r *wire.Request, d *candid.Description, h *hints.Hints) {
	t := placeTable{hints: h, compounds: map[*candid.Type]int{}}
	for i := range r.Methods {
		m := &r.Methods[i]
		m.Header = candid.Header(d.Methods[m.Name].Args)
		m.Args = t.compound(wire.Record, nil, d.Methods[m.Name].Args...)
		m.Results = t.compound(wire.Record, nil, d.Methods[m.Name].Results...)
	}
	r.Places = t.places
}

// placeTable converts the Candid types of a Go package to places.
type placeTable struct {
	hints  *hints.Hints
	places []wire.Place
	// compounds has the index of each type with parts. A scalar is not in it, and gets a new place for each of its
	// uses.
	compounds map[*candid.Type]int
}

// add returns the index of the place for a type.
func (t *placeTable) add(typ *candid.Type) int {
	typ = typ.Resolved()
	if i, known := t.compounds[typ]; known {
		return i
	}
	if p, ok := t.scalar(typ); ok {
		t.places = append(t.places, p)
		return len(t.places) - 1
	}

	var fields []*candid.Type
	for _, f := range typ.Fields {
		fields = append(fields, f.Type)
	}
	switch typ.Kind {
	case candid.Opt:
		return t.compound(wire.Option, typ, typ.Elem)
	case candid.Vec:
		return t.compound(wire.List, typ, typ.Elem)
	case candid.Variant:
		return t.compound(wire.Variant, typ, fields...)
	}
	return t.compound(wire.Record, typ, fields...) // null has the bytes of an empty record
}

// compound adds the place of typ with its parts, and returns its index. typ is nil for a list of arguments or results.
func (t *placeTable) compound(kind wire.Kind, typ *candid.Type, parts ...*candid.Type) int {
	i := len(t.places)
	t.places = append(t.places, wire.Place{Kind: kind})
	t.compounds[typ] = i // before its parts, which may contain it

	for _, part := range parts {
		index := t.add(part)
		t.places[i].Parts = append(t.places[i].Parts, index)
	}
	return i
}

// scalar returns the place for typ, with the constants that the source suggests. ok is false for a type with parts.
func (t *placeTable) scalar(typ *candid.Type) (_ wire.Place, ok bool) {
	h := t.hints.Of(typ)
	integers := slices.Concat(h.Declared.Integers, h.Compared.Integers)
	texts := slices.Concat(h.Declared.Strings, h.Compared.Strings)

	switch k := typ.Kind; {
	case k == candid.Bool:
		return wire.Place{Kind: wire.Bool, Size: 1}, true
	case k.IsInteger():
		return wire.Place{Kind: wire.Integer, Size: k.Bits() / 8, Signed: k.Signed(), Integers: integers,
			Closed: h.Closed}, true
	case k == candid.Float32:
		return wire.Place{Kind: wire.Float, Size: 4}, true
	case k == candid.Float64:
		return wire.Place{Kind: wire.Float, Size: 8}, true
	case k == candid.Text:
		return wire.Place{Kind: wire.Text, Texts: texts, Closed: h.Closed}, true
	case clientjson.IsValue(typ):
		return wire.Place{Kind: wire.Text, Texts: typ.Fields[0].Type.GoExamples()}, true
	case k == candid.Vec && typ.Elem.Resolved().Kind == candid.Nat8:
		return wire.Place{Kind: wire.Bytes}, true
	case typ.IsGoTime() && len(typ.Fields) == 1:
		return wire.Place{Kind: wire.Duration, Size: 8}, true
	case typ.IsGoTime():
		return wire.Place{Kind: wire.Time}, true
	}
	return wire.Place{}, false
}
