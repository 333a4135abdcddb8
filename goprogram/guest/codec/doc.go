// Package codec converts the arguments and results of a Go package's methods to and from binary Candid. It runs inside
// the module, so it uses only the standard library.
//
//	Go                                          Candid
//	bool, string, float32, float64              bool, text, float32, float64
//	int, int8 … int64, uint, uint8 … uint64     int64, int8 … int64, nat64, nat8 … nat64
//	*T                                          opt T
//	[]T, [N]T                                   vec T
//	map[K]V                                     vec record { K; V }, sorted by key
//	struct                                      record of the fields that [Sent] accepts, named by [SnakeCase]
//	oneof of a protobuf message                 opt variant, with a case for each of its fields
//	time.Time                                   record { "time.sec" : int64; "time.nsec" : nat32 }
//	time.Duration                               record { "time.Duration" : int64 }
//	other type with MarshalText, UnmarshalText  text, unless it is a number, string or bool
//	other type that encoding/json serves        record { "json.text" : text }: see [JSONField]
//
// Package gobuild derives the same types from the source, for the module's interface.
//
// Decoding is as lenient as encoding/json: unknown fields and arguments are skipped, missing fields stay zero, and an
// integer may have any Candid type if its value fits.
package codec
