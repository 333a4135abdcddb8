package generate

import (
	"regexp"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// A Go type with UnmarshalText, such as a UUID or an IP address, refuses nearly every random text. The interface has
// valid examples for such a type, and this file generates texts from them.

// digitRun matches the parts of a text that vary among values of one format, such as the groups of a UUID.
var digitRun = regexp.MustCompile(`[0-9a-f]{4,}|[0-9]+`)

// textShape returns text with each run of digits replaced by "0". For example, "order-17" and "order-4" have one shape.
func textShape(text string) string { return digitRun.ReplaceAllString(text, "0") }

// parsedText generates a text for a Go type with UnmarshalText. Most resemble the type's examples; the rest test its
// parser, and find the formats that the examples miss.
func (v *Generator) parsedText(examples []string) []byte {
	if v.WithProbability(10) {
		return v.bytes(value.Text)
	}

	example := Pick(v, examples)
	switch source := v.pickSource(); {
	case source == fromEarlier:
		if text := v.earlierLike(examples); text != nil {
			return text
		}
	case source == fromSmall:
	case textShape(example) == "0" && len(example) < 4: // a number
		return v.Integer(candid.Int).Append(nil, 10)
	case source == fromFresh:
		if last := len(example) - 1; last >= 0 && '0' <= example[last] && example[last] <= '9' {
			return strconv.AppendInt([]byte(example[:last]), v.Int64N(10), 10)
		}
	}
	return []byte(example)
}

// earlierLike returns a text of an earlier argument or reply that has the shape of an example, such as an ID that the
// program has issued. It returns nil if it finds none.
func (v *Generator) earlierLike(examples []string) []byte {
	for range 6 {
		encoded, _ := v.Earlier(value.Text)
		if encoded == nil {
			break
		}
		text := value.Contents(value.Text, encoded)
		shape := textShape(string(text))
		if slices.ContainsFunc(examples, func(e string) bool { return textShape(e) == shape }) {
			return text
		}
	}
	return nil
}

// declaredType returns the type that the interface declares for parts[i], given the types of the arguments. Unlike the
// type in the message, the declared type has examples. It returns nil below a variant, or if the message has other
// types.
func declaredType(parts []candid.Part, i int, arguments []*candid.Type) *candid.Type {
	parent, position := parts[i].Parent, 0
	for _, p := range parts[parent+1 : i] {
		if p.Parent == parent {
			position++
		}
	}

	var t *candid.Type
	if parent < 0 {
		if position < len(arguments) {
			t = arguments[position]
		}
	} else if outer := declaredType(parts, parent, arguments); outer != nil {
		if t = outer.Elem; outer.Kind == candid.Record && position < len(outer.Fields) {
			t = outer.Fields[position].Type
		}
	}
	if t == nil || t.Resolved().Kind != parts[i].Type.Kind {
		return nil
	}
	return t.Resolved()
}

// hasExamples reports whether t or a type within it has examples. seen has the types that were searched.
func hasExamples(t *candid.Type, seen map[*candid.Type]bool) bool {
	if t = t.Resolved(); seen[t] {
		return false
	}
	seen[t] = true
	return t.GoExamples() != nil || t.Elem != nil && hasExamples(t.Elem, seen) ||
		slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return hasExamples(f.Type, seen) })
}
