package calltext

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/lockstep-raft/lockstep/internal/guest/codec"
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
		return binary(value)
	}

	var b strings.Builder
	for _, r := range cut(compact.String(), maxLine) {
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
