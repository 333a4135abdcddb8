package candidjson

import (
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// exampleValues bounds the size of an example. Further values are null, which stands for zero.
const exampleValues = 100

// Example returns a JSON array of valid arguments for a user to edit. It shows the fields of structs, with zero values.
// A string has the name of its parameter or field as its value; names are those of the parameters, and may be too few.
func Example(types []*candid.Type, names []string) string {
	e := exampleWriter{left: exampleValues}
	e.sequence("[]", len(types), func(i int) {
		t, name := types[i].Resolved(), ""
		if i < len(names) {
			name = names[i]
		}
		// Few methods expect a nil pointer as their argument.
		if t.Kind == candid.Opt {
			t = t.Elem
		}
		e.example(t, name)
	})
	return e.out.String()
}

type exampleWriter struct {
	printer
	left int // see exampleValues
}

func (e *exampleWriter) example(t *candid.Type, name string) {
	t = t.Resolved()
	e.left--
	switch {
	case e.left < 0:
		e.literal(nil, nil)
	case t.GoExamples() != nil:
		e.literal(t.GoExamples()[0], nil)
	case t.Kind == candid.Text:
		e.literal(name, nil)
	case isBlob(t):
		e.literal("", nil)
	case isMap(t):
		e.out.WriteString("{}")
	case t.Kind == candid.Record && !t.IsGoTime():
		fields := byName(t.Fields)
		e.sequence("{}", len(fields), func(i int) {
			e.literal(fields[i].String(), nil)
			e.out.WriteByte(':')
			e.example(fields[i].Type, fields[i].Name)
		})
	default:
		e.literal(zero(t), nil)
	}
}
