package gobuild

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/derive"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
)

// Real clients send JSON, while a search generates Candid. This file describes the JSON of a program's methods for two
// readers: tests that generate calls in JSON (package clientjson), and the check that an upgrade breaks no client
// (package contract).

func newDeriver(code *gosource.Code) *derive.Deriver {
	texts := func(parser types.Object) (suggested, guesses []string) { return parserTexts(code, parser) }
	return &derive.Deriver{Code: code, Texts: texts}
}

// jsonTable describes the methods for which a call in JSON can differ from one in Candid. It returns nil if there are
// none.
func jsonTable(code *gosource.Code, p *program) *clientjson.Table {
	d := newDeriver(code)
	d.Table.Methods = map[string]*clientjson.Method{}
	for _, m := range p.methods {
		params := gotypes.Params(m.fn)
		takesProtojson := slices.ContainsFunc(params, func(v *types.Var) bool { return gotypes.HoldsMessage(v.Type()) })
		if m.kind == property || takesProtojson {
			continue
		}

		// A call differs if JSON cannot encode some result, or gives a parameter other values than Candid does.
		results, _ := gotypes.Results(m.fn)
		differs := slices.ContainsFunc(results, derive.MayFailToMarshal)
		described := new(clientjson.Method)
		for _, v := range params {
			shape := d.Shape(v.Type())
			described.Params = append(described.Params, shape)

			// Only JSON can send nil for a []byte. That makes no difference if the method decodes the bytes as a
			// command.
			isDecoded := p.commands[m.name] != nil && d.Table.Shapes[shape].Kind == clientjson.Bytes
			differs = differs || (!isDecoded && !d.Table.IsPlain(shape))
		}
		if differs {
			d.Table.Methods[m.name] = described
		}
	}

	if len(d.Table.Methods) == 0 {
		return nil
	}
	return &d.Table
}

// newNeedsJSON reports whether the module must decode the JSON argument of New itself. That is so unless each parameter
// is a bool, an integer or a string without an unmarshaler, which JSON and Candid give alike.
func newNeedsJSON(code *gosource.Code, p *program) bool {
	d := newDeriver(code)
	return slices.ContainsFunc(p.constructorParams(), func(v *types.Var) bool {
		if gotypes.HoldsMessage(v.Type()) {
			return true
		}
		shape := d.Shape(v.Type())
		kind := d.Table.Shapes[shape].Kind
		return kind != clientjson.Bool && kind != clientjson.Integer && kind != clientjson.String
	})
}

// contractSection returns the contents of contract.Section: the JSON that clients send and receive, and the errors that
// they can match.
func contractSection(code *gosource.Code, p *program) string {
	sent, received := newDeriver(code), newDeriver(code)
	received.ForMarshal = true
	sent.Table.Methods = map[string]*clientjson.Method{}
	received.Table.Methods = map[string]*clientjson.Method{}
	for _, m := range p.methods {
		if m.kind == property {
			continue
		}

		var params []types.Type
		for _, v := range gotypes.Params(m.fn) {
			params = append(params, v.Type())
		}
		results, _ := gotypes.Results(m.fn)
		sent.Table.Methods[m.name] = describeValues(sent, params)
		received.Table.Methods[m.name] = describeValues(received, results)
	}

	// The table of errors lists each error type like a method with one value.
	errorShapes := newDeriver(code)
	errorShapes.ForMarshal = true
	errorShapes.Table.Methods = map[string]*clientjson.Method{}
	for _, e := range errorTypes(code) {
		if e.obstacle == "" {
			errorShapes.Table.Methods[e.key()] = describeValues(errorShapes, []types.Type{e.Type()})
		}
	}

	tables := contract.Tables{Sent: &sent.Table, Received: &received.Table, ErrorTypes: &errorShapes.Table}
	for _, e := range sentinels(code) {
		tables.Sentinels = append(tables.Sentinels, e.Label)
	}
	return tables.Encode()
}

// describeValues returns the shapes of a method's parameters or results.
func describeValues(d *derive.Deriver, values []types.Type) *clientjson.Method {
	described := new(clientjson.Method)
	for _, t := range values {
		if gotypes.HoldsMessage(t) { // protojson converts it
			described.Params = append(described.Params, d.Unknown())
		} else {
			described.Params = append(described.Params, d.Shape(t))
		}
	}
	return described
}
