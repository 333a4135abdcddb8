// Package exactjson corrects encoding/json where that would silently change a value on its way between a generated
// client and a module.
//
//	value ──Marshal──▶ text ──json.Unmarshal──▶ value with U+FFFD ──Restore──▶ value
//
// encoding/json writes the text. Marshal then replaces only these parts, or returns an error if it cannot:
//
//   - a value whose marshaler has a pointer receiver, in a map or an interface, where encoding/json skips it;
//   - a map's key that encoding/json would write without MarshalText, and then read with UnmarshalText;
//   - a string that is not UTF-8. The byte 0xNN becomes the unpaired surrogate \udcNN, as in Python's surrogateescape.
//     A reader without Restore gets U+FFFD for it, as it would from encoding/json;
//   - a time whose zone has an offset with seconds, which RFC 3339 drops. It is written in UTC.
//
// What a type's own marshaler writes stays, except for the times that movedTimes finds. Bytes that losesBytes finds
// lost there are an error.
//
// Modules import this package. Clients get a copy of its files, in which Marshal and Restore are not exported. So it
// uses only the standard library of Go 1.21, and not min, max, clear, new or delete, which a user's package may
// declare itself. Its cache draws a random number on first use.
package exactjson
