package command

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// jsonToken matches a key with its colon, a string, a number or true, in valid JSON.
var jsonToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*"(?:\s*:)?|-?\d[\d.eE+-]*|true`)

func isJSONContainer(data []byte) bool {
	text := bytes.TrimSpace(data)
	return len(text) > 0 && (text[0] == '{' || text[0] == '[') && json.Valid(text)
}

// jsonRewriter returns the rewriter for a JSON object or array, which may follow a byte with the kind, or else nil.
func jsonRewriter(data []byte) rewriter {
	for start := range min(2, len(data)) {
		if isJSONContainer(data[start:]) {
			return func(replace func(leaf) any) []byte {
				return slices.Concat(data[:start], rewriteJSON(data[start:], replace, func(string) {}))
			}
		}
	}
	return nil
}

// rewriteJSON is a rewriter for valid JSON. It calls other for each number, time or true that is no leaf.
func rewriteJSON(data []byte, replace func(leaf) any, other func(token string)) []byte {
	name := ""
	return jsonToken.ReplaceAllFunc(data, func(token []byte) []byte {
		if key, isKey := bytes.CutSuffix(token, []byte(":")); isKey {
			name = unmarshaled[string](key)
			return token
		}
		if n, err := strconv.ParseInt(string(token), 10, 64); err == nil {
			return fmt.Append(nil, replace(leaf{name: name, value: n}))
		}
		if token[0] != '"' {
			other(string(token))
			return token
		}

		// An envelope has its payload in a string or a byte slice.
		old := unmarshaled[string](token)
		text := old
		if decoded, err := base64.StdEncoding.DecodeString(old); err == nil && isJSONContainer(decoded) {
			text = base64.StdEncoding.EncodeToString(rewriteJSON(decoded, replace, other))
		} else if isJSONContainer([]byte(old)) {
			text = string(rewriteJSON([]byte(old), replace, other))
		} else if at, err := time.Parse(time.RFC3339Nano, old); err != nil {
			text = replace(leaf{name: name, value: old}).(string)
		} else if !at.IsZero() {
			other(at.UTC().String())
		}

		if text == old {
			return token
		}
		return appendJSONString(nil, text)
	})
}

// keepsJSON reports whether again has all values of the command data that are not zero. Both may have a prefix.
func keepsJSON(data, again []byte) bool {
	counts := map[any]int{}
	count := func(text []byte, step int) {
		rewriteJSON(text[max(0, bytes.IndexAny(text, "{[")):], func(l leaf) any {
			if !l.isZero() {
				counts[l.value] += step
			}
			return l.value
		}, func(token string) { counts[token] += step })
	}

	count(data, 1)
	count(again, -1)
	for _, lost := range counts {
		if lost > 0 {
			return false
		}
	}
	return true
}
