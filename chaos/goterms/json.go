package goterms

import (
	"encoding/json"
	"regexp"

	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// jsonString matches a string in compact JSON. The group is the name of its member, if that holds a method's title.
var jsonString = regexp.MustCompile(`("method":|"subject":)?"(?:[^"\\]|\\.)*"`)

// JSON returns a value whose JSON is that of v, for a reader. It renders each string that is the whole of one of the
// texts, and the title in each member "method" or "subject".
func (t Terms) JSON(v any, texts ...wording.Text) any {
	if len(t) == 0 {
		return v
	}
	text, err := json.Marshal(v)
	if err != nil {
		return v // the caller's encoder reports it
	}

	rendered := map[string]string{}
	for _, known := range texts {
		rendered[known.String()] = t.Render(known)
	}
	return json.RawMessage(jsonString.ReplaceAllFunc(text, func(match []byte) []byte {
		label := string(jsonString.FindSubmatch(match)[1])
		var stored string
		_ = json.Unmarshal(match[len(label):], &stored) // it was just marshaled

		shown, isKnown := rendered[stored]
		switch {
		case isKnown:
		case label != "":
			shown = t.title(stored)
		default:
			return match
		}
		quoted, _ := json.Marshal(shown) // a string always marshals
		return append([]byte(label), quoted...)
	}))
}
