package calltext

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// jsonArguments formats the argument of a call in JSON, in parentheses. ok is false for any other argument.
func jsonArguments(arg []byte) (text string, ok bool) {
	var values []json.RawMessage
	if !codec.IsJSON(arg) || json.Unmarshal(arg, &values) != nil {
		return "", false
	}

	var p printer
	p.list("()", len(values), func(i int) { p.WriteString(jsonText(values[i])) })
	return p.String(), true
}

// jsonResult formats the result of a call in JSON. null is mostly that of a method without results.
func jsonResult(result []byte) string {
	if string(result) == "null" {
		return "ok"
	}
	return jsonText(result)
}

// jsonText returns JSON on one short line, with escapes for unprintable characters.
func jsonText(value []byte) string {
	var compact bytes.Buffer
	if json.Compact(&compact, value) != nil {
		return binaryText(value)
	}

	var b strings.Builder
	for _, r := range cut(unescape(compact.String()), maxLine) {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}

// escapePattern matches one escape in a JSON string, and takes a surrogate pair as one.
var escapePattern = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|\\u....|\\.`)

// unescape writes printable characters as they are, so that a name reads the same from every client. Python escapes
// all letters outside ASCII, and Go escapes < and &.
func unescape(text string) string {
	const longestEscape = 6 // for each byte of the result
	return escapePattern.ReplaceAllStringFunc(cut(text, longestEscape*(maxLine+4)), func(escape string) string {
		var plain string
		_ = json.Unmarshal([]byte(`"`+escape+`"`), &plain) // an error leaves no rune
		r, _ := utf8.DecodeRuneInString(plain)
		if !unicode.IsPrint(r) || strings.ContainsRune("\"\\\ufffd", r) {
			return escape
		}
		return plain
	})
}
