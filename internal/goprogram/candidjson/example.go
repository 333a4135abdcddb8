package candidjson

import (
	"bytes"
	"encoding/json"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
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
	out  bytes.Buffer
	left int // see exampleValues
}

func (e *exampleWriter) example(t *candid.Type, name string) {
	t = t.Resolved()
	e.left--
	switch {
	case e.left < 0:
		e.literal(nil)
	case clientjson.IsValue(t):
		e.jsonValue(t)
	case t.GoExamples() != nil:
		e.literal(t.GoExamples()[0])
	case t.Kind == candid.Text:
		e.literal(name)
	case clientjson.IsBlob(t):
		e.literal("")
	case isMap(t):
		e.out.WriteString("{}")
	case t.Kind == candid.Record && !t.IsGoTime():
		fields := byName(t.Fields)
		e.sequence("{}", len(fields), func(i int) {
			e.literal(fields[i].String())
			e.out.WriteByte(':')
			e.example(fields[i].Type, fields[i].Name)
		})
	default:
		e.literal(zero(t))
	}
}

// sequence writes n items between the two brackets.
func (e *exampleWriter) sequence(brackets string, n int, item func(i int)) {
	e.out.WriteByte(brackets[0])
	for i := range n {
		if i > 0 {
			e.out.WriteByte(',')
		}
		item(i)
	}
	e.out.WriteByte(brackets[1])
}

func (e *exampleWriter) literal(v any) { e.out.WriteString(clientjson.Literal(v)) }

// zero returns the JSON for the zero value of t.
func zero(t *candid.Type) any {
	switch k := t.Kind; {
	case t.IsGoTime():
		return []string{"0s", "0001-01-01T00:00:00Z"}[len(t.Fields)-1]
	case k == candid.Bool:
		return false
	case k == candid.Text:
		return ""
	case k == candid.Vec:
		return []any{}
	case k == candid.Record:
		return map[string]any{}
	case k.IsInteger() || k == candid.Float32 || k == candid.Float64:
		return json.Number("0")
	}
	return nil
}
