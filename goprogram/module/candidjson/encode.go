package candidjson

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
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
	d, root, err := parse(text)
	if err != nil {
		return nil, err
	}

	args, err := d.arguments(root, len(types))
	if err != nil {
		return nil, err
	}

	e := encoder{document: d, out: candid.Header(types), limit: maxBytes}
	for i, arg := range args {
		if err := e.value(arg, types[i], 0); err != nil {
			slices.Reverse(e.path)
			return nil, fmt.Errorf("argument %d: %s%w", i+1, strings.Join(e.path, ""), err)
		}
	}
	if len(e.out) > maxBytes {
		return nil, ErrTooLarge
	}
	return e.out, nil
}

// encoder converts a document to binary Candid.
type encoder struct {
	*document
	out   []byte
	limit int
	// path leads from a failed value outwards. Wrapping the error at each level would copy its text as often.
	path []string
}

// within notes that err has occurred in a part of the current value.
func (e *encoder) within(err error, part string, name any) error {
	e.path = append(e.path, fmt.Sprintf("%s %v: ", part, name))
	return err
}

func (e *encoder) value(p position, t *candid.Type, depth int) error {
	t = t.Resolved()
	switch first := e.first(p); {
	case len(e.out) > e.limit:
		return ErrTooLarge
	case depth >= maxDepth:
		return fmt.Errorf("nested deeper than %d levels", maxDepth)
	case clientjson.IsValue(t):
		e.jsonValue(p)
		return nil
	case first == 'n':
		return e.zero(t, depth)
	case t.Kind == candid.Opt:
		e.out = append(e.out, 1)
		return e.value(p, t.Elem, depth+1)
	case first == '[':
		return e.list(p, t, depth)
	case first == '{' && isMap(t):
		return e.entries(p, t.Elem.Resolved().Fields, depth)
	case first == '{':
		return e.object(p, t, depth)
	case t.Kind == candid.Reserved:
		return nil
	case first == '"':
		return e.fromString(e.string(p), t)
	case first == 't' || first == 'f':
		return e.fromBool(first == 't', t)
	}
	return e.fromNumber(e.literal(p), t)
}

// zero writes the zero value of t.
func (e *encoder) zero(t *candid.Type, depth int) error {
	switch k := t.Kind; {
	case t.IsGoTime() && len(t.Fields) == 2:
		e.instant(t, time.Time{}.Unix(), 0)
	case k == candid.Record:
		return e.record(nil, t, depth)
	case k == candid.Opt || k == candid.Bool || k == candid.Text || k == candid.Vec:
		e.out = append(e.out, 0)
	case k.IsInteger() || isFloat(t):
		return e.fromNumber("0", t)
	case k != candid.Null && k != candid.Reserved:
		return e.fromCandid("null", t)
	}
	return nil
}

func (e *encoder) list(array position, t *candid.Type, depth int) error {
	n := e.count(array)
	if t.Kind == candid.Vec {
		e.out = binary.AppendUvarint(e.out, uint64(n))
	} else if !clientjson.IsTuple(t) || n != len(t.Fields) {
		return mismatch(fmt.Sprintf("an array of length %d", n), t)
	}

	i := 0
	for item := range e.children(array) {
		elem := t.Elem
		if t.Kind == candid.Record {
			elem = t.Fields[i].Type
		}
		if err := e.value(item, elem, depth+1); err != nil {
			return e.within(err, "element", i)
		}
		i++
	}
	return nil
}

// entries writes an object as a list of pairs.
func (e *encoder) entries(object position, pair []candid.Field, depth int) error {
	members, keyType := e.members(object), pair[0].Type.Resolved()
	e.out = binary.AppendUvarint(e.out, uint64(len(members)))
	for i, m := range members {
		var err error
		switch {
		case keyType.Kind == candid.Text:
			err = e.fromString(m.key, keyType)
		case clientjson.IsValue(keyType):
			e.jsonKey(m.key)
		case !clientjson.IsNumber(m.key):
			return fmt.Errorf("the key %q is no number", m.key)
		default:
			err = e.fromNumber(m.key, keyType)
		}
		if err != nil {
			return e.within(e.within(err, "element", 0), "element", i)
		}

		if err := e.value(m.value, pair[1].Type, depth+2); err != nil {
			return e.within(e.within(err, "element", 1), "element", i)
		}
	}
	return nil
}

func (e *encoder) object(object position, t *candid.Type, depth int) error {
	members := e.members(object)
	if t.Kind != candid.Record && (t.Kind != candid.Variant || len(members) != 1) {
		return mismatch("an object", t)
	}
	given, err := byField(members, t)
	if err != nil {
		return err
	}
	if t.Kind == candid.Record {
		return e.record(given, t, depth)
	}

	i := slices.Index(given, members[0].value)
	e.out = binary.AppendUvarint(e.out, uint64(i))
	if err := e.value(given[i], t.Fields[i].Type, depth+1); err != nil {
		return e.within(err, "field", t.Fields[i])
	}
	return nil
}

// record writes the fields of t. given has the value of each, or is empty.
func (e *encoder) record(given []position, t *candid.Type, depth int) error {
	for i, f := range t.Fields {
		p := absent
		if len(given) > 0 {
			p = given[i]
		}
		if err := e.value(p, f.Type, depth+1); err != nil {
			return e.within(err, "field", f)
		}
	}
	return nil
}

// byField returns the value that an object has for each field of t, or nil if it has no members.
func byField(members []member, t *candid.Type) ([]position, error) {
	if len(members) == 0 {
		return nil, nil
	}

	given := slices.Repeat([]position{absent}, len(t.Fields))
	for _, m := range members {
		i := fieldIndex(t, m.key)
		switch {
		case i < 0:
			return nil, fmt.Errorf("unknown field %q: want one of %v", m.key, t.Fields)
		case given[i] != absent:
			return nil, fmt.Errorf("field %s is given twice", t.Fields[i])
		}
		given[i] = m.value
	}
	return given, nil
}

// fieldIndex returns the field of t that a member's key means, or -1. A tag comes last, so that it cannot take a name
// from another field.
func fieldIndex(t *candid.Type, key string) int {
	if i := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.String() == key }); i >= 0 {
		return i
	}

	plain := strings.ReplaceAll(key, "_", "")
	similar := func(f candid.Field) bool { return strings.EqualFold(strings.ReplaceAll(f.Name, "_", ""), plain) }
	if i := slices.IndexFunc(t.Fields, similar); i >= 0 {
		return i
	}

	name := t.GoField(key)
	return slices.IndexFunc(t.Fields, func(f candid.Field) bool { return name != "" && f.Name == name })
}
