package playback

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math/big"
	"regexp"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// A scalar is a number, text, blob, principal or time in a message, whatever its encoding. text is decimal for a
// number, and RFC 3339 for a time.
type scalar struct {
	class value.Class
	text  string
}

func timeScalar(t time.Time) scalar { return scalar{value.Time, t.UTC().Format(time.RFC3339Nano)} }

// A visitor returns the replacement of a scalar, which has the same class. place names the scalar's position, and is
// the same in two messages of one shape.
type visitor func(place string, s scalar) scalar

// rewrite returns a copy of a message with the scalars that visit returns. It keeps a scalar whose replacement does not
// fit its type.
func rewrite(message []byte, visit visitor) []byte {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return rewriteContents("", value.Text, message, visit)
	}

	s := value.Splicer{Message: message}
	places, children := make([]string, len(parts)), map[int]int{}
	for i, p := range parts {
		places[i] = strconv.Itoa(children[p.Parent])
		children[p.Parent]++
		if p.Parent >= 0 {
			places[i] = places[p.Parent] + "." + places[i]
		}
		if p.Type.Kind == candid.Variant {
			places[i] += ":" + strconv.Itoa(int(message[p.Start]))
		}

		isInJSONValue := p.Parent >= 0 && clientjson.IsValue(parts[p.Parent].Type)
		if isInJSONValue || value.IsInTime(parts, i) {
			continue
		}
		if with := rewritePart(places[i], p.Type, message[p.Start:p.End], visit); with != nil {
			s.Replace(p.Start, p.End, with)
		}
	}
	return s.Result()
}

// rewritePart returns the new encoding of a Candid value, or nil to keep it.
func rewritePart(place string, t *candid.Type, encoded []byte, visit visitor) []byte {
	if clientjson.IsValue(t) {
		text := clientjson.ValueText(value.Contents(value.Text, encoded))
		if with := rewriteJSON(place, text, visit); !bytes.Equal(with, text) {
			return value.AppendContents(nil, value.Text, with)
		}
		return nil // an absent field stays absent
	}

	switch class := value.ClassOf(t); class {
	case value.Integer:
		text := visit(place, scalar{class, candid.Integer(t.Kind, encoded).String()}).text
		n, _ := new(big.Int).SetString(text, 10)
		if with := candid.AppendInteger(nil, t.Kind, n); candid.Integer(t.Kind, with).Cmp(n) == 0 {
			return with
		}
	case value.Time:
		old := timeScalar(value.DecodeTime(encoded))
		now := visit(place, old)
		if at, err := time.Parse(time.RFC3339Nano, now.text); err == nil && now != old {
			return value.AppendTime(nil, at)
		}
	case value.Principal:
		now := visit(place, scalar{class, string(value.Contents(class, encoded))})
		return value.AppendContents(nil, class, []byte(now.text))
	case value.Text, value.Blob:
		if with := rewriteContents(place, class, value.Contents(class, encoded), visit); class == value.Blob ||
			utf8.Valid(with) {
			return value.AppendContents(nil, class, with)
		}
	}
	return nil
}

// rewriteContents is rewrite for the contents of a text or blob. They may be a command, also behind a kind byte.
func rewriteContents(place string, class value.Class, contents []byte, visit visitor) []byte {
	for skip := range min(2, len(contents)) {
		kind, command := contents[:skip:skip], contents[skip:]
		if (command[0] == '{' || command[0] == '[') && json.Valid(command) {
			return append(kind, rewriteJSON(place, command, visit)...)
		}
	}

	// Any bytes may happen to be valid protobuf, so the whole comes first.
	whole := scalar{class, string(contents)}
	if now := visit(place, whole); now != whole || class != value.Blob {
		return []byte(now.text)
	}
	for skip := range min(2, len(contents)) {
		if kind, command := contents[:skip:skip], contents[skip:]; protoFields(command) != nil {
			return append(kind, rewriteProto(place, command, visit)...)
		}
	}
	return contents
}

// jsonToken matches a key with its colon, a string or a number.
var jsonToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*"(?:\s*:)?|-?[0-9][0-9.eE+-]*`)

func rewriteJSON(place string, text []byte, visit visitor) []byte {
	s := value.Splicer{Message: text}
	key, seen := "", map[string]int{}
	for _, at := range jsonToken.FindAllIndex(text, -1) {
		token := text[at[0]:at[1]]
		if bytes.HasSuffix(token, []byte(":")) {
			key = string(token)
			continue
		}
		old, ok := jsonScalar(token)
		if !ok {
			continue
		}

		seen[key]++
		switch now := visit(place+"."+key+strconv.Itoa(seen[key]), old); {
		case now == old:
		case now.class == value.Integer:
			s.Replace(at[0], at[1], []byte(now.text))
		default:
			quoted, _ := json.Marshal(now.text) // strings always marshal
			s.Replace(at[0], at[1], quoted)
		}
	}
	return s.Result()
}

// jsonScalar decodes a string or a whole number.
func jsonScalar(token []byte) (_ scalar, ok bool) {
	var text string
	if json.Unmarshal(token, &text) != nil {
		return scalar{value.Integer, string(token)}, !bytes.ContainsAny(token, ".eE")
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return timeScalar(at), true
	}
	return scalar{value.Text, text}, true
}

// The wire types of protobuf.
const (
	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireFixed32 = 5
)

// protoField is a field of a protobuf message. start and end are the offsets of all that follows its tag.
type protoField struct {
	tag        uint64
	start, end int
}

// protoFields returns the fields of a protobuf message, or nil if the bytes are none.
func protoFields(message []byte) (fields []protoField) {
	for at := 0; at < len(message); {
		tag, n := binary.Uvarint(message[at:])
		if n <= 0 || tag>>3 == 0 {
			return nil
		}
		at += n

		number, size := binary.Uvarint(message[at:])
		switch wire := tag & 7; {
		case wire == wireFixed64:
			size = 8
		case wire == wireFixed32:
			size = 4
		case wire == wireBytes && size > 0 && number <= uint64(len(message)):
			size += int(number)
		case wire != wireVarint:
			return nil
		}
		if size <= 0 || at+size > len(message) {
			return nil
		}
		fields = append(fields, protoField{tag: tag, start: at, end: at + size})
		at += size
	}
	return fields
}

// maxPlaceBytes bounds how deep nested protobuf messages are searched.
const maxPlaceBytes = 100

func rewriteProto(place string, message []byte, visit visitor) []byte {
	s := value.Splicer{Message: message}
	for _, f := range protoFields(message) {
		inner, encoded := place+"."+strconv.FormatUint(f.tag, 10), message[f.start:f.end]
		switch wire := f.tag & 7; {
		case wire == wireVarint:
			n, _ := binary.Uvarint(encoded)
			text := visit(inner, scalar{value.Integer, strconv.FormatUint(n, 10)}).text
			if now, err := strconv.ParseUint(text, 10, 64); err == nil && now != n {
				s.Replace(f.start, f.end, binary.AppendUvarint(nil, now))
			}
		case wire == wireBytes && len(inner) < maxPlaceBytes:
			// The wire does not tell a string from a nested message, which mostly has control codes.
			contents, class := value.Contents(value.Blob, encoded), value.Text
			if !utf8.Valid(contents) || bytes.ContainsFunc(contents, func(r rune) bool { return r < ' ' }) {
				class = value.Blob
			}
			if with := rewriteContents(inner, class, contents, visit); !bytes.Equal(with, contents) {
				s.Replace(f.start, f.end, value.AppendContents(nil, class, with))
			}
		}
	}
	return s.Result()
}

// placed is a scalar with its place.
type placed struct {
	place string
	scalar
}

// scalarsOf returns the scalars of a message, in order.
func scalarsOf(message []byte) (all []placed) {
	rewrite(message, func(place string, s scalar) scalar {
		all = append(all, placed{place, s})
		return s
	})
	return all
}
