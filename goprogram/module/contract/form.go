package contract

import "github.com/lockstep-raft/lockstep/goprogram/module/clientjson"

// form is the kind of JSON that a type has, as a message names it.
type form string

const (
	boolean form = "a Boolean"
	integer form = "an integer"
	number  form = "a number"
	text    form = "a string"
	base64  form = "a string in base64"
	instant form = "a time"
	// ownText is the string of a type with MarshalText or UnmarshalText.
	ownText form = "a string of its own format"
	list    form = "an array"
	table   form = "a map"
	object  form = "an object"
	anyJSON form = "any JSON"
	// unknown is the form of a type whose JSON its own code decides.
	unknown form = ""
)

var forms = map[clientjson.Kind]form{
	clientjson.Bool: boolean, clientjson.Integer: integer, clientjson.Float: number, clientjson.Number: number,
	clientjson.String: text, clientjson.Bytes: base64, clientjson.Time: instant, clientjson.Text: ownText,
	clientjson.Slice: list, clientjson.Array: list, clientjson.Map: table, clientjson.Struct: object,
	clientjson.Any: anyJSON, clientjson.Raw: anyJSON,
}

// formOf returns the form of a shape that is no pointer. quoted is the option "string" of a field's tag.
func formOf(s *clientjson.Shape, quoted bool) form {
	f := forms[s.Kind]
	if quoted && f != unknown {
		return f + " in a string"
	}
	return f
}

// reads reports whether a reader of the form f may take all that has the form written.
func (f form) reads(written form) bool {
	switch {
	case f == written, f == unknown, written == unknown, f == anyJSON:
		return true
	case f == number:
		return written == integer
	case f == text:
		return written == instant || written == ownText
	case f == ownText, written == ownText: // the format may be any, as of a type that replaces a plain string
		return isString(f) && isString(written)
	}
	return false
}

// misreads reports whether a reader of the form f may take what has the form written for another value, without an
// error. Only the reader of an argument refuses unknown fields.
func (f form) misreads(written form, isResult bool) bool {
	switch f {
	case text:
		return written == base64
	case base64:
		return written == text
	case table:
		return written == object
	case object:
		return written == table && isResult
	}
	return false
}

func isString(f form) bool { return f == text || f == base64 || f == instant || f == ownText }
