package candidjson

import "fmt"

// MaxNesting limits the arrays and objects that lie within each other in the arguments of a call. Their own array
// counts. The module's encoding/json recurses, and exhausts its stack between 1500 and 2000 levels of a struct.
const MaxNesting = 1000

// ErrTooDeep means that arguments exceed MaxNesting.
var ErrTooDeep = fmt.Errorf("the arguments are nested deeper than %d levels", MaxNesting)

// IsTooDeep reports whether the arguments in text exceed MaxNesting. The text need not be valid JSON.
func IsTooDeep[T string | []byte](text T) bool {
	depth, inString := 0, false
	for i := 0; i < len(text) && depth <= MaxNesting; i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case inString:
		case c == '{' && depth == 0:
			depth = 2 // a single argument, whose array is implied
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth > MaxNesting
}
