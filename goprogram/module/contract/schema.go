package contract

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// Schema is a JSON Schema of OpenAPI 3.1. The empty one allows any value.
type Schema = map[string]any

// Schemas writes the values of contracts as schemas.
type Schemas struct {
	// components has the schemas of structs, to which the others refer below #/components/schemas.
	components map[string]Schema
	references map[*clientjson.Shape]Schema
}

// NewSchemas returns a Schemas that adds to the given components.
func NewSchemas(components map[string]Schema) *Schemas {
	return &Schemas{components: components, references: map[*clientjson.Shape]Schema{}}
}

// Arguments returns the schema of the array of a method's arguments. It begins the names of components with program.
func (s *Schemas) Arguments(program string, m *clientjson.Method) Schema {
	return schemaWriter{Schemas: s, method: m, program: program, isInput: true}.tuple()
}

// Result is like Arguments, for the values of a Received method or an error type: one as itself, several as an array, and
// none as null.
func (s *Schemas) Result(program string, m *clientjson.Method) Schema {
	w := schemaWriter{Schemas: s, method: m, program: program}
	switch len(m.Params) {
	case 0:
		return Schema{"type": "null"}
	case 1:
		return w.schema(m.Params[0])
	}
	return w.tuple()
}

// Tuple returns the schema of an array with one item for each of the given schemas.
func Tuple(items []Schema) Schema {
	tuple := Schema{"type": "array", "minItems": len(items), "maxItems": len(items)}
	if len(items) > 0 { // an empty list of them is invalid
		tuple["prefixItems"] = items
	}
	return tuple
}

// schemaWriter writes the shapes of one method.
type schemaWriter struct {
	*Schemas
	method  *clientjson.Method
	program string
	isInput bool
	// depth counts the enclosing shapes since the last struct.
	depth int
}

// maxSchemaDepth ends a type that contains itself without a struct, such as a slice of itself.
const maxSchemaDepth = 16

func (w schemaWriter) tuple() Schema {
	var items []Schema
	for _, r := range w.method.Params {
		items = append(items, w.schema(r))
	}
	return Tuple(items)
}

func (w schemaWriter) schema(r clientjson.Ref) Schema {
	w.depth++
	if w.depth > maxSchemaDepth {
		return Schema{}
	}

	switch s := w.method.Shape(r); s.Kind {
	case clientjson.Bool:
		return Schema{"type": "boolean"}
	case clientjson.Integer:
		return integerSchema(s)
	case clientjson.Float, clientjson.Number:
		return Schema{"type": "number"}
	case clientjson.String, clientjson.Text:
		return Schema{"type": "string"}
	case clientjson.Bytes:
		return Schema{"type": []string{"string", "null"}, "contentEncoding": "base64"}
	case clientjson.Time:
		return Schema{"type": "string", "format": "date-time"}
	case clientjson.Null:
		return Schema{"type": "null"}
	case clientjson.Pointer:
		return orNull(w.schema(s.Elem))
	case clientjson.Slice:
		return orNull(Schema{"type": "array", "items": w.schema(s.Elem)})
	case clientjson.Array:
		return Schema{"type": "array", "items": w.schema(s.Elem), "minItems": s.Len, "maxItems": s.Len}
	case clientjson.Map:
		return orNull(Schema{"type": "object", "additionalProperties": w.schema(s.Elem)})
	case clientjson.Struct:
		return w.component(s)
	}
	return Schema{} // the type's own code decides
}

// integerSchema names the Go type in the format, so that a generator can choose a type that holds 64 bits.
func integerSchema(s *clientjson.Shape) Schema {
	format := strings.Replace(s.Range.String(), "nat", "uint", 1)
	return Schema{"type": "integer", "format": format}
}

func orNull(s Schema) Schema { return Schema{"anyOf": []Schema{s, {"type": "null"}}} }

// notInName matches what the name of a component must not have.
var notInName = regexp.MustCompile(`[^a-zA-Z0-9._-]+`)

// Add adds a component, and returns a reference to it. Its name gets a number if it is taken.
func (s *Schemas) Add(name string, schema Schema) (reference Schema) {
	name = notInName.ReplaceAllString(name, "_")
	for s.components[name] != nil {
		name += "-" + strconv.Itoa(len(s.components))
	}
	s.components[name] = schema
	return Schema{"$ref": "#/components/schemas/" + name}
}

// component adds the schema of a struct, unless it has one, and returns a reference to it.
func (w schemaWriter) component(s *clientjson.Shape) Schema {
	if reference, found := w.references[s]; found {
		return reference
	}

	// An argument may omit any field, and must not add one. So it has another schema than a result of its type.
	name := w.program + "." + cmp.Or(s.Name, "Struct")
	if w.isInput {
		name += "Input"
	}

	// The entry comes first, since the struct may contain itself.
	object := Schema{"type": "object"}
	w.references[s] = w.Add(name, object)

	w.depth = 0
	properties := Schema{}
	var required []string
	for _, f := range s.Fields {
		properties[f.Name] = w.field(f)
		if f.Always {
			required = append(required, f.Name)
		}
	}
	object["properties"] = properties
	if required != nil {
		object["required"] = required
	}
	if s.Open || w.isInput {
		object["additionalProperties"] = s.Open
	}
	return w.references[s]
}

func (w schemaWriter) field(f clientjson.Field) Schema {
	value := w.method.Shape(w.method.Pointee(f.Shape))
	switch {
	case !f.Quoted || value.Kind == clientjson.Custom: // the option has no effect on a type's own methods
		return w.schema(f.Shape)
	case w.method.Shape(f.Shape).Kind == clientjson.Pointer:
		return orNull(Schema{"type": "string"})
	}
	return Schema{"type": "string"}
}
