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

// hasReplacement reports whether text has U+FFFD, itself or escaped, or bytes for which a reader stores it.
func hasReplacement(text []byte) bool {
	return bytes.Contains(text, []byte("\ufffd")) || bytes.Contains(text, []byte(`\ufffd`)) || !utf8.Valid(text)
}

// losesBytes reports whether the marshaler of v has replaced bytes that are not UTF-8 in text, as encoding/json does.
// U+FFFD may be a part of the value too, so only reading the text can tell. If that fails, so does the receiver.
func losesBytes(v reflect.Value, text []byte) bool {
	defer func() { _ = recover() }() // of an unmarshaler, which the receiver may never call
	read := reflect.New(v.Type())
	return json.Unmarshal(text, read.Interface()) == nil && differsInBytes(v, read.Elem(), map[[2]any]bool{})
}

// differsInBytes reports whether sent has a string that is not UTF-8, and read another in its place. It goes only where
// the unmarshaler has stored something: other unexported fields may lead to data that a lock guards.
func differsInBytes(sent, read reflect.Value, seen map[[2]any]bool) bool {
	if !sent.IsValid() || !read.IsValid() || sent.Type() != read.Type() || read.IsZero() {
		return false
	}
	if read.Type() == reflect.TypeOf(json.RawMessage{}) { // it keeps such bytes, but not its white space
		return false
	}
	kind := read.Kind()
	if kind == reflect.Pointer || kind == reflect.Map {
		place := [2]any{sent.Type(), sent.Pointer()}
		if sent.Pointer() == read.Pointer() || seen[place] {
			return false
		}
		seen[place] = true
	}

	differs := false
	switch isList := kind == reflect.Slice || kind == reflect.Array; {
	case kind == reflect.String:
		return sent.String() != read.String() && !utf8.ValidString(sent.String())
	case isList && read.Type().Elem().Kind() == reflect.Uint8:
		return !bytes.Equal(bytesOf(sent), bytesOf(read)) && !utf8.Valid(bytesOf(sent))
	case isList:
		for i := 0; i < sent.Len() && read.Len() > 0; i++ { // items may have become one
			differs = differs || differsInBytes(sent.Index(i), read.Index(i%read.Len()), seen)
		}
	case kind == reflect.Pointer || kind == reflect.Interface:
		return differsInBytes(sent.Elem(), read.Elem(), seen)
	case kind == reflect.Map:
		for i := sent.MapRange(); i.Next(); {
			key, other := i.Key(), read.MapIndex(i.Key())
			isKeyLost := !other.IsValid() && hasInvalidString(key)
			differs = differs || isKeyLost || differsInBytes(i.Value(), other, seen)
		}
	case kind == reflect.Struct:
		for i := 0; i < read.NumField(); i++ {
			differs = differs || differsInBytes(sent.Field(i), read.Field(i), seen)
		}
	}
	return differs
}

// hasInvalidString reports whether a map's key has a string that is not UTF-8.
func hasInvalidString(key reflect.Value) (found bool) {
	switch key.Kind() {
	case reflect.String:
		return !utf8.ValidString(key.String())
	case reflect.Interface:
		return hasInvalidString(key.Elem())
	case reflect.Array:
		for i := 0; i < key.Len(); i++ {
			found = found || hasInvalidString(key.Index(i))
		}
	case reflect.Struct:
		for i := 0; i < key.NumField(); i++ {
			found = found || hasInvalidString(key.Field(i))
		}
	}
	return found
}

func bytesOf(list reflect.Value) (b []byte) {
	for i := 0; i < list.Len(); i++ {
		b = append(b, byte(list.Index(i).Uint()))
	}
	return b
}
