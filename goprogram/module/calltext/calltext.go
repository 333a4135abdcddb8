package calltext

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Limits in bytes, beyond which output is cut.
const (
	maxLine   = 200 // all arguments, or a reply
	maxText   = 80  // one text among them
	maxBinary = 24
)

// Style adapts values to the program's source. The zero Style suits any language.
type Style struct {
	// Go shows a vector of pairs as a map. In a Go package it is always one, since a struct's fields have names.
	Go bool
	// ConstantName returns the name of the constant of type t that has a value, which is in decimal, or "". It may be
	// nil.
	ConstantName func(t *candid.Type, value string) string
	// Order is that of the fields of records. Those that it lacks are sorted by name.
	Order FieldOrder
}

// Call formats a call of a method. d is the canister's interface, and may be nil.
func (s Style) Call(method string, arg []byte, d *candid.Description) string {
	if args, ok := jsonArguments(arg); ok && d != nil {
		return Plain(method) + args
	}

	p := printer{style: s}
	if values, types, ok := decode(arg, signature(method, d).Args); ok {
		p.list("()", len(values), func(i int) { p.value(values[i], types[i]) })
	} else if len(arg) > 0 {
		p.list("()", 1, func(int) { p.bytes(arg) })
	} else {
		p.WriteString("()")
	}
	if p.failed {
		return Plain(method) + "(" + binaryText(arg) + ")"
	}
	return Plain(method) + p.String()
}

// Reply formats a method's reply. d is the canister's interface, and may be nil.
func (s Style) Reply(method string, reply []byte, d *candid.Description) string {
	if r, ok := codec.ParseJSONReply(reply); ok && !r.Failed {
		return jsonResult(r.Text)
	}
	if text := appliedJSON(method, reply, d); string(text) == "null" {
		return "nil"
	} else if text != nil {
		return jsonResult(text)
	}

	p := printer{style: s}
	switch values, types, ok := decode(reply, signature(method, d).Results); {
	case !ok && IsText(reply):
		return Plain(string(reply))
	case !ok:
		return binaryText(reply)
	case len(values) == 0:
		return "ok"
	case len(values) == 1:
		p.result(values[0], types[0])
	default:
		p.list("()", len(values), func(i int) { p.value(values[i], types[i]) })
	}
	if p.failed {
		return binaryText(reply)
	}
	return p.String()
}

// Value formats the only value in a message to a Go package, which has the type t.
func Value(message []byte, t *candid.Type) string {
	p := printer{style: Style{Go: true}}
	if values, types, ok := decode(message, []*candid.Type{t}); ok && len(values) == 1 {
		if p.value(values[0], types[0]); !p.failed {
			return p.String()
		}
	}
	return binaryText(message)
}

// Bytes formats a text in quotes, and other bytes in hexadecimal.
func Bytes(b []byte) string {
	var p printer
	p.bytes(b)
	return p.String()
}

// Quoted formats any bytes in quotes, with escapes.
func Quoted(b []byte) string { return strconv.Quote(cut(string(b), maxLine)) }

// Error formats a reply that is an error, without an interface. The reply may be cut.
func Error(reply []byte) string {
	parts, err := candid.Parts(nil, reply)
	switch {
	case err == nil:
		return Style{}.Reply("", reply, nil)
	case len(parts) < 2 || parts[1].Type.Kind != candid.Text:
		return "error"
	}
	text := reply[parts[1].Start:]
	end := slices.IndexFunc(text, func(b byte) bool { return b < 0x80 }) // of the text's length
	return Plain(string(text[end+1:]))
}

// Plain formats a text without quotes, unless it is empty, has space at an end or has characters that need escapes.
func Plain(text string) string {
	text = cut(text, maxLine)
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	if text == "" || text != strings.TrimSpace(text) || !utf8.ValidString(text) || strings.ContainsFunc(text, unprintable) {
		return strconv.Quote(text)
	}
	return text
}

func signature(method string, d *candid.Description) candid.Method {
	if d == nil || d.Methods[method] == nil {
		return candid.Method{}
	}
	return *d.Methods[method]
}

// decode splits a Candid message into its values. Their types are the declared ones if the message fits them, and
// otherwise its own, whose fields have no names. ok is false if the message is not Candid.
func decode(message []byte, declared []*candid.Type) (values []candid.Raw, types []*candid.Type, ok bool) {
	values, err := candid.Args(message)
	if err != nil {
		return nil, nil, false
	}
	if len(values) == len(declared) {
		_, err := candid.DecodeAs(message, declared, nil)
		if err == nil || RestoreOmitted(message, declared) != nil {
			return values, declared, true
		}
	}
	parts, err := candid.Parts(nil, message)
	for _, part := range parts {
		if part.Parent < 0 {
			types = append(types, part.Type)
		}
	}
	return values, types, err == nil && len(types) == len(values)
}

// IsText reports whether b is UTF-8 without control characters, other than tabs and line ends.
func IsText(b []byte) bool {
	return utf8.Valid(b) && !strings.ContainsFunc(string(b), func(r rune) bool {
		return unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\r'
	})
}

func binaryText(b []byte) string {
	if len(b) > maxBinary {
		return "0x" + hex.EncodeToString(b[:maxBinary]) + "…"
	}
	return "0x" + hex.EncodeToString(b)
}

// cut shortens text to at most the given number of bytes, and marks that with an ellipsis.
func cut(text string, most int) string {
	if len(text) <= most {
		return text
	}
	for most > 0 && !utf8.RuneStart(text[most]) {
		most--
	}
	return text[:most] + "…"
}
