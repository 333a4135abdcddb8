// Package candidjson converts between JSON and binary Candid, guided by the types of a parsed interface. It follows the
// conventions of encoding/json:
//
//	Candid                              JSON
//	record                              object; array if its fields have no names
//	vec record { text or integer; V }   object
//	vec nat8                            base64 string
//	opt T                               T or null
//	variant                             object with one member
//	principal, Go's time and duration   string
//	float that is not finite            "NaN", "+Inf" or "-Inf"
//	JSON value (clientjson.IsValue)     its own JSON
//
// In input, a field's name may differ in letter case and underscores. A name that no field has may be that in a Go
// field's json tag, and is otherwise an error. A field that is missing or null is zero. For a JSON value, the two
// differ: only the program knows what null means.
//
// Both directions take time in proportion to their input and output, at any depth of nesting. They build no tree of
// values, only an index of where the compound ones end (document.go, reply.go).
package candidjson
