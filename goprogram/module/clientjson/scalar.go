package clientjson

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// scalar is value for the shapes that hold no others. fits is false if v has another type, or JSON lacks its value.
func (w *Writer) scalar(s *Shape, v candid.Raw) (text string, fits bool) {
	t, encoded := v.Encoded()
	switch {
	case s.Kind == Bool && t.Kind == candid.Bool:
		return strconv.FormatBool(encoded[0] != 0), true
	case s.Kind == Integer && t.Kind.IsInteger():
		return candid.Integer(t.Kind, encoded).String(), true
	case s.Kind == Integer && t.IsGoTime() && len(t.Fields) == 1:
		return candid.Integer(candid.Int64, encoded).String(), true
	case s.Kind == Float && t.Kind == candid.Float32:
		return w.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(encoded))), 32)
	case s.Kind == Float && t.Kind == candid.Float64:
		return w.float(math.Float64frombits(binary.LittleEndian.Uint64(encoded)), 64)
	case s.Kind == String && t.Kind == candid.Text:
		return Literal(string(contents(encoded))), true
	case s.Kind == Bytes && IsBlob(t):
		return Literal(base64.StdEncoding.EncodeToString(contents(encoded))), true
	case s.Kind == Time && t.IsGoTime() && len(t.Fields) == 2:
		seconds, nanoseconds := binary.LittleEndian.Uint64(encoded), binary.LittleEndian.Uint32(encoded[8:])
		return w.time(time.Unix(int64(seconds), int64(nanoseconds)))
	case s.Kind == Raw && IsBlob(t), s.Kind == Number && t.Kind == candid.Text:
		return w.verbatim(s, contents(encoded))
	case s.Kind == Null:
		w.impossible("a value of " + s.Name + ", which encoding/json cannot decode")
	}
	return "", false
}

// IsBlob reports whether t is a vector of bytes.
func IsBlob(t *candid.Type) bool {
	return t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8
}

// IsTuple reports whether t is a record whose fields are numbered from 0. An empty record is not.
func IsTuple(t *candid.Type) bool {
	n := len(t.Fields)
	return t.Kind == candid.Record && n > 0 && t.Fields[n-1].ID == uint32(n-1) // fields are sorted by ID
}

// contents returns an encoded text or blob without its length.
func contents(encoded []byte) []byte {
	_, n := binary.Uvarint(encoded)
	return encoded[max(n, 0):]
}

func (w *Writer) float(x float64, bits int) (text string, fits bool) {
	text = strconv.FormatFloat(x, 'g', -1, bits)
	if math.IsNaN(x) || math.IsInf(x, 0) {
		w.impossible("the number " + text)
		return "", false
	}
	return text, true
}

// offsets are those of some time zones. Go parses +00:00 into another Location than Z, so the two times differ for ==.
var offsets = []time.Duration{2 * time.Hour, 2 * time.Hour, -5 * time.Hour, 5*time.Hour + 30*time.Minute,
	14 * time.Hour, -12 * time.Hour, 0}

func (w *Writer) time(at time.Time) (text string, fits bool) {
	hasYear := func(t time.Time) bool { return t.Year() >= 0 && t.Year() <= 9999 }
	if at = at.UTC(); !hasYear(at) {
		w.impossible("a time in the year " + strconv.Itoa(at.Year()))
		return "", false
	}

	if w.style.zones && w.percent(80) {
		if local := at.In(time.FixedZone("", int(pick(w, offsets).Seconds()))); hasYear(local) {
			return w.altered(local.Format(`"2006-01-02T15:04:05.999999999-07:00"`)), true
		}
	}
	return Literal(at.Format(time.RFC3339Nano)), true
}

// verbatim is scalar for a json.RawMessage or a json.Number.
func (w *Writer) verbatim(s *Shape, text []byte) (_ string, fits bool) {
	if !isValidVerbatim(s.Kind, text) {
		w.impossible("an invalid " + s.Name)
		return "", false
	}
	return string(text), !w.percent(w.style.freshPercent)
}

// isValidVerbatim reports whether encoding/json can decode a value of the kind Raw or Number to text. A Number is empty
// after null, but an empty RawMessage from Candid is not nil.
func isValidVerbatim(k Kind, text []byte) bool {
	if k == Number {
		return len(text) == 0 || IsNumber(string(text))
	}
	isTrimmed := len(text) > 0 && text[0] > ' ' && text[len(text)-1] > ' '
	return isTrimmed && json.Valid(text) && utf8.Valid(text)
}
