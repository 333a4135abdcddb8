package candidjson

import (
	"errors"
	"strings"
	"testing"
)

func TestNesting(t *testing.T) {
	objects := func(n int) string { return strings.Repeat(`{"a":`, n) + "1" + strings.Repeat("}", n) }
	for name, c := range map[string]struct {
		text    string
		tooDeep bool
	}{
		"at the limit":           {"[" + objects(MaxNesting-1) + "," + objects(MaxNesting-1) + "]", false},
		"beyond it":              {"[" + objects(MaxNesting) + "]", true},
		"alone, at the limit":    {objects(MaxNesting - 1), false},
		"alone, beyond it":       {objects(MaxNesting), true},
		"beyond encoding/json's": {objects(20_000), true},
		"brackets in a string":   {`["\"` + strings.Repeat("[", 2*MaxNesting) + `"]`, false},
		"after a backslash":      {`["\\",` + objects(MaxNesting) + "]", true},
	} {
		if _, err := Encode(c.text, nil); errors.Is(err, ErrTooDeep) != c.tooDeep {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
