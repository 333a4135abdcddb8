package exactjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"unicode/utf8"
)

// byteEscape, with two hexadecimal digits, stands for a byte that is not UTF-8.
const byteEscape = `\udc`

func notUTF8(t reflect.Type) error {
	return fmt.Errorf("a string in %v is not UTF-8, and its marshaling method or tag would change it: use []byte", t)
}

func (c corrector) quote(s string) ([]byte, error) {
	if c.parser != nil && !utf8.ValidString(s) {
		return nil, notUTF8(c.parser)
	}

	const digits = "0123456789abcdef"
	text := []byte{'"'}
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		switch b := s[0]; {
		case r == utf8.RuneError && size == 1:
			text = append(append(text, byteEscape...), digits[b>>4], digits[b&15])
		case b < ' ' || b == '"' || b == '\\':
			text = append(append(text, `\u00`...), digits[b>>4], digits[b&15])
		default:
			text = append(text, s[:size]...)
		}
		s = s[size:]
	}
	return append(text, '"'), nil
}

// unquoteBytes returns the value of a valid JSON string, with a byte for each byteEscape.
func unquoteBytes(text []byte) string {
	var value []byte
	start := 1
	addUpTo := func(end int) {
		part := string(text[start:end])
		if bytes.IndexByte(text[start:end], '\\') >= 0 {
			_ = json.Unmarshal([]byte(`"`+part+`"`), &part)
		}
		value = append(value, part...)
	}

	pairEnd := 0 // where the second half of a surrogate pair would begin
	for i := 1; i < len(text)-1; i++ {
		if text[i] != '\\' {
			continue
		}
		if text[i+1] == 'u' {
			switch unit, _ := strconv.ParseUint(string(text[i+2:i+6]), 16, 16); {
			case 0xd800 <= unit && unit < 0xdc00:
				pairEnd = i + 6
			case 0xdc80 <= unit && unit <= 0xdcff && i != pairEnd:
				addUpTo(i)
				value = append(value, byte(unit))
				start = i + 6
			}
		}
		i++ // the escaped character may be a backslash
	}
	addUpTo(len(text) - 1)
	return string(value)
}

// countReplacements returns how often text has U+FFFD, itself or escaped.
func countReplacements(text []byte) int {
	return bytes.Count(text, []byte("\ufffd")) + bytes.Count(text, []byte(`\ufffd`))
}

// heldReplacements is countReplacements for all strings and bytes in v, exported or not.
func heldReplacements(v reflect.Value, seen map[any]bool) (n int) {
	kind := v.Kind()
	if kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice {
		place := [2]any{v.Type(), v.Pointer()}
		if seen[place] {
			return 0
		}
		seen[place] = true
	}

	switch {
	case kind == reflect.String:
		n = countReplacements([]byte(v.String()))
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		n = countReplacements(v.Bytes())
	case kind == reflect.Pointer || kind == reflect.Interface:
		n = heldReplacements(v.Elem(), seen)
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < v.Len(); i++ {
			n += heldReplacements(v.Index(i), seen)
		}
	case kind == reflect.Map:
		for i := v.MapRange(); i.Next(); {
			n += heldReplacements(i.Key(), seen) + heldReplacements(i.Value(), seen)
		}
	case kind == reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			n += heldReplacements(v.Field(i), seen)
		}
	}
	return n
}
