package candidjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// maxDepth ends the zero value of a type that contains itself. Package candid has the same limit.
const maxDepth = 200

// IsEncoded reports whether a Go package can take arg as it is: it is empty, or begins like binary Candid.
func IsEncoded(arg []byte) bool { return len(arg) == 0 || bytes.HasPrefix(arg, []byte("DIDL")) }

// Encode converts a JSON array of arguments to a Candid message. If there is one type, text may also be that argument
// alone, unless it is an array.
func Encode(text string, types []*candid.Type) ([]byte, error) {
	return EncodeWithin(text, types, math.MaxInt)
}

// ErrTooLarge means that a message would exceed the limit of EncodeWithin.
var ErrTooLarge = errors.New("the arguments are too large")

// EncodeWithin is like Encode, but fails with ErrTooLarge if the message would have more than maxBytes. It stops early,
// since missing fields are filled in and a short text can therefore stand for a huge message.
func EncodeWithin(text string, types []*candid.Type, maxBytes int) ([]byte, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var parsed any
	if err := d.Decode(&parsed); err != nil {
		return nil, fmt.Errorf(`invalid JSON: %w; want an array of the arguments, such as [5, "text"]`, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("invalid JSON: more than one value; put the arguments in an array")
	}
	args, isList := parsed.([]any)
	if !isList {
		args = []any{parsed}
	}
	if len(args) != len(types) {
		return nil, fmt.Errorf("%d arguments, the method takes %d: want a JSON array of them", len(args), len(types))
	}
	w := writer{room: maxBytes}
	w.WriteByte('(')
	for i, t := range types {
		if err := w.value(args[i], t, 0); err != nil {
			return nil, fmt.Errorf("argument %d: %w", i+1, err)
		}
		w.WriteByte(',')
	}
	data, err := candid.Encode(w.String()+")", types)
	for errors.Unwrap(err) != nil && strings.HasPrefix(err.Error(), "candid: ") {
		err = errors.Unwrap(err) // it names a position in a text that the user has not seen
	}
	if len(data) > maxBytes {
		return nil, ErrTooLarge
	}
	return data, err
}

// writer converts parsed JSON to Candid text.
type writer struct {
	strings.Builder
	room int // the bytes that further values may take in the message
}

func (w *writer) value(v any, t *candid.Type, depth int) error {
	t = t.Resolved()
	if len(t.Fields) == 0 { // a record has no bytes of its own
		w.room -= max(1, t.Kind.Bits()/8)
	}
	switch {
	case w.room < 0:
		return ErrTooLarge
	case depth > maxDepth:
		return fmt.Errorf("nested deeper than %d levels", maxDepth)
	case t.Kind == candid.Opt && v != nil:
		w.WriteString("opt ")
		return w.value(v, t.Elem, depth+1)
	case v == nil && t.Kind != candid.Variant:
		v = zero(t)
	}
	if err := checkScalar(v, t); err != nil {
		return err
	}

	switch v := v.(type) {
	case string:
		return w.text(v, t)
	case []any:
		return w.list(v, t, depth)
	case map[string]any:
		return w.object(v, t, depth)
	case json.Number:
		if t.IsGoTime() && len(t.Fields) == 1 { // encoding/json writes a duration as nanoseconds
			return w.text(v.String()+"ns", t)
		}
		if t.GoExamples() != nil { // such as a decimal; the number keeps all its digits
			return w.text(v.String(), t)
		} else if t.Kind == candid.Text {
			return fmt.Errorf("want a string: write %q in quotes", v)
		}
		w.WriteString(v.String())
	case bool:
		fmt.Fprint(w, v)
	default:
		w.WriteString("null")
	}
	return nil
}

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

func (w *writer) text(s string, t *candid.Type) error {
	switch {
	case isTimestamp(t):
		return w.timestamp(s)
	case isBlob(t):
		b, err := base64.StdEncoding.DecodeString(s)
		if err != nil {
			return fmt.Errorf("bytes are written in base64: %w", err)
		}
		w.WriteString("blob ")
		s = string(b)
	case t.Kind == candid.Principal:
		w.WriteString("principal ")
	}
	w.WriteString(candid.Quote([]byte(s)))
	return nil
}

// timestamp writes a time or a duration as the fields of protobuf's types for them.
func (w *writer) timestamp(s string) error {
	const format = "record { seconds = %d; nanos = %d }"
	if at, err := time.Parse(time.RFC3339Nano, s); err == nil {
		fmt.Fprintf(w, format, at.Unix(), at.Nanosecond())
		return nil
	}
	if d, err := time.ParseDuration(s); err == nil {
		fmt.Fprintf(w, format, int64(d/time.Second), int64(d%time.Second))
		return nil
	}
	return errors.New(`want a time such as "2030-01-31T12:00:00Z", a duration such as "90s", or seconds and nanos`)
}

func (w *writer) list(items []any, t *candid.Type, depth int) error {
	if t.Kind != candid.Vec && (!isTuple(t) || len(items) != len(t.Fields)) {
		return mismatch(fmt.Sprintf("an array of length %d", len(items)), t)
	}
	w.WriteString(t.Kind.String() + " {")
	for i, item := range items {
		elem := t.Elem
		if t.Kind == candid.Record {
			elem = t.Fields[i].Type
		}
		if err := w.value(item, elem, depth+1); err != nil {
			return fmt.Errorf("element %d: %w", i, err)
		}
		w.WriteByte(';')
	}
	w.WriteByte('}')
	return nil
}

func (w *writer) object(members map[string]any, t *candid.Type, depth int) error {
	if isMap(t) {
		var pairs []any
		for _, key := range slices.Sorted(maps.Keys(members)) {
			var k any = key
			if t.Elem.Resolved().Fields[0].Type.Resolved().Kind != candid.Text {
				if _, err := json.Marshal(json.Number(key)); err != nil {
					return fmt.Errorf("the key %q is no number", key)
				}
				k = json.Number(key)
			}
			pairs = append(pairs, []any{k, members[key]})
		}
		return w.list(pairs, t, depth)
	}
	if t.Kind != candid.Record && (t.Kind != candid.Variant || len(members) != 1) {
		return mismatch("an object", t)
	}
	given, err := byField(members, t.Fields)
	if err != nil {
		return err
	}
	w.WriteString(t.Kind.String() + " {")
	for _, f := range t.Fields {
		if v, ok := given[f.ID]; ok || t.Kind == candid.Record {
			fmt.Fprintf(w, "%d = ", f.ID)
			if err := w.value(v, f.Type, depth+1); err != nil {
				return fmt.Errorf("field %s: %w", f, err)
			}
			w.WriteByte(';')
		}
	}
	w.WriteByte('}')
	return nil
}

// byField assigns the members of an object to the IDs of fields.
func byField(members map[string]any, fields []candid.Field) (map[uint32]any, error) {
	given := map[uint32]any{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		i := slices.IndexFunc(fields, func(f candid.Field) bool { return f.String() == name })
		if i < 0 {
			i = slices.IndexFunc(fields, func(f candid.Field) bool {
				return strings.EqualFold(strings.ReplaceAll(f.Name, "_", ""), strings.ReplaceAll(name, "_", ""))
			})
		}
		if i < 0 {
			return nil, fmt.Errorf("unknown field %q: want one of %v", name, fields)
		}
		if _, twice := given[fields[i].ID]; twice {
			return nil, fmt.Errorf("field %s is given twice", fields[i])
		}
		given[fields[i].ID] = members[name]
	}
	return given, nil
}

func isBlob(t *candid.Type) bool {
	return t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8
}

// isTimestamp reports whether t has the fields of protobuf's Timestamp. Its Duration has the same.
func isTimestamp(t *candid.Type) bool {
	has := func(name string, kind candid.Kind) bool {
		return slices.ContainsFunc(t.Fields, func(f candid.Field) bool {
			return f.Name == name && f.Type.Resolved().Kind == kind
		})
	}
	return t.Kind == candid.Record && len(t.Fields) == 2 && has("seconds", candid.Int64) && has("nanos", candid.Int32)
}

func isTuple(t *candid.Type) bool {
	n := len(t.Fields)
	return t.Kind == candid.Record && n > 0 && t.Fields[n-1].ID == uint32(n-1) // fields are sorted by ID
}

// isMap reports whether t is a list of pairs whose keys can be the names in a JSON object.
func isMap(t *candid.Type) bool {
	if t.Kind != candid.Vec {
		return false
	}
	pair := t.Elem.Resolved()
	if !isTuple(pair) || len(pair.Fields) != 2 {
		return false
	}
	key := pair.Fields[0].Type.Resolved().Kind
	return key == candid.Text || key.IsInteger()
}
