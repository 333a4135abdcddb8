package exactjson

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// byteEscape, with two hexadecimal digits, stands for a byte that is not UTF-8.
const byteEscape = `\udc`

// hasReplacement reports whether text has U+FFFD, itself or escaped, or bytes for which a reader stores it.
func hasReplacement(text []byte) bool {
	// In a module, one loop costs less than the three searches, above all for a short text.
	for len(text) > 0 && text[0] < utf8.RuneSelf && text[0] != '\\' {
		text = text[1:]
	}
	if len(text) == 0 {
		return false
	}
	return bytes.Contains(text, []byte("\ufffd")) || bytes.Contains(text, []byte(`\ufffd`)) || !utf8.Valid(text)
}

// HasInvalidStrings reports whether encoding/json may store U+FFFD for a part of text.
func HasInvalidStrings(text []byte) bool {
	hasSurrogate := bytes.Contains(text, []byte(`\ud`)) || bytes.Contains(text, []byte(`\uD`))
	return !utf8.Valid(text) || (hasSurrogate && !jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)))
}

// unquoteBytes returns the value of a JSON string, with a byte for each byteEscape. Raw bytes stay as they are.
func unquoteBytes(text []byte) (string, error) {
	var value []byte
	for rest := text[1 : len(text)-1]; len(rest) > 0; {
		if rest[0] != '\\' {
			value = append(value, rest[0])
			rest = rest[1:]
			continue
		}

		size := len(`\n`)
		if rest[1] == 'u' {
			size = len(`\u0000`)
			switch unit, _ := strconv.ParseUint(string(rest[2:size]), 16, 16); {
			case 0xdc80 <= unit && unit <= 0xdcff:
				value = append(value, byte(unit))
				rest = rest[size:]
				continue
			case 0xd800 <= unit && unit < 0xdc00: // the first half of a pair
				size = min(2*size, len(rest))
			}
		}

		var err error
		quoted := append(append([]byte{'"'}, rest[:size]...), '"')
		if value, err = jsontext.AppendUnquote(value, quoted); err != nil {
			return "", fmt.Errorf("%.6s is half of a surrogate pair, which a Go string cannot hold", rest)
		}
		rest = rest[size:]
	}
	return string(value), nil
}
