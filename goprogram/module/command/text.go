package command

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
)

// maxText is the length in bytes after which a list ends in an ellipsis.
const maxText = 300

// bytesText formats a string or a byte slice.
type bytesText func([]byte) string

// text formats a free value of s much like a Go literal. A struct leaves out its zero fields.
func (s *Shape) text(v any, show bytesText) string {
	switch {
	case s.Fixed != nil:
		return s.Fixed.text(s.Kind)
	case s.Constants != nil:
		if c := v.(choice); c.index < len(s.Constants) {
			return s.Constants[c.index].text(s.Kind)
		}
		v = v.(choice).value
	}

	switch s.Kind {
	case String, Bytes:
		return show([]byte(v.(string)))
	case Time:
		return v.(time.Time).Format(time.RFC3339Nano)
	case Duration:
		return time.Duration(v.(int64)).String()
	case Declared:
		return calltext.Value(append(candid.Header([]*candid.Type{s.declared}), v.(string)...), s.declared)
	case Pointer:
		if v == nil && !s.Required {
			return "nil"
		}
		return s.Elem.text(v, show)
	case List, Map:
		return s.listText(v.([]any), show)
	case Struct:
		return s.structText(v.([]any), show)
	case Choice, Either:
		c := s.chosen(v)
		f := s.Fields[c.index]
		if s.Kind == Choice && f.Shape.pointee().Kind != Struct {
			return calltext.Plain(f.Name) + "(" + f.Shape.text(c.value, show) + ")"
		}
		return f.Shape.text(c.value, show)
	case Encoded:
		parts := fieldTexts(s.Fields, v.([]any), show)
		if len(s.Prefix) > 0 {
			parts = slices.Insert(parts, 0, calltext.Plain(cmp.Or(s.PrefixName, "0x"+hex.EncodeToString(s.Prefix))))
		}
		return cmp.Or(strings.Join(parts, " + "), `""`)
	}
	return fmt.Sprint(v)
}

func (c Constant) text(k Kind) string {
	switch {
	case k == String: // its value says more than its name
		return strconv.Quote(c.Value)
	case c.Name != "":
		return calltext.Plain(c.Name)
	}
	return fmt.Sprint(c.as(k))
}

func fieldTexts(fields []Field, values []any, show bytesText) (texts []string) {
	for i, f := range fields {
		texts = append(texts, f.Shape.text(values[i], show))
	}
	return texts
}

var zeroTexts = []string{"0", `""`, "false", "nil", "[]", "map[]", "0s", time.Time{}.Format(time.RFC3339Nano)}

func (s *Shape) structText(values []any, show bytesText) string {
	var members []string
	for i, text := range fieldTexts(s.Fields, values, show) {
		// A pointer to zero differs from nil.
		f := s.Fields[i]
		isSet := f.Shape.Fixed != nil || f.Shape.Kind == Pointer && text != "nil"
		switch {
		case f.Inline && text != "map[]":
			members = append(members, text[len("map["):len(text)-1])
		case isSet || !slices.Contains(zeroTexts, text):
			members = append(members, calltext.Plain(f.Name)+": "+text)
		}
	}

	if s.Name == "" {
		return "{" + strings.Join(members, ", ") + "}"
	}
	return calltext.Plain(s.Name) + "{" + strings.Join(members, ", ") + "}"
}

func (s *Shape) listText(items []any, show bytesText) string {
	var texts []string
	size := 0
	for _, item := range items {
		if size >= maxText {
			texts = append(texts, "…")
			break
		}

		if s.Kind == Map {
			texts = append(texts, strings.Join(fieldTexts(s.Elem.Fields, item.([]any), show), ": "))
		} else {
			texts = append(texts, s.Elem.text(item, show))
		}
		size += len(texts[len(texts)-1]) + len(", ")
	}

	if s.Kind == Map {
		return "map[" + strings.Join(texts, ", ") + "]"
	}
	return "[" + strings.Join(texts, ", ") + "]"
}
