// Package derive finds the JSON that encoding/json takes or writes for a Go type, from go/types. It builds a
// clientjson.Table.
//
// Fields follow the rules in the documentation of json.Marshal. For a type with UnmarshalJSON, the result is a guess from
// the method's source.
package derive
