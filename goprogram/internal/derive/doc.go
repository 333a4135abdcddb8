// Package derive finds the JSON that encoding/json takes or writes for a Go type, from go/types. It builds a
// clientjson.Table, in which a shape describes the JSON of one type. A module stores such tables, so that tools can
// generate and check its JSON without the source.
//
// Fields follow the rules in the documentation of json.Marshal. For a type with UnmarshalJSON, the result is a guess
// from the method's source.
package derive
