package infer

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// expectDescription compares the description of m with want, whose lines may be indented.
func expectDescription(t *testing.T, m *command.Method, want string) {
	t.Helper()
	want = strings.TrimSpace(strings.ReplaceAll(want, "\t", ""))
	if got := describe(m); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// describe returns a line "NAME: PARAMETERS" for each form, and a line "unknown: REASON" if there is a reason. The name
// of the form for all other kinds is in parentheses. Shapes resemble Go types, with these additions:
//
//	json(T)         bytes that hold the JSON of a T
//	01+json(T)      the same after the byte 1; 01/80+ if the program ignores the bit 0x80
//	=put            always this constant
//	string(a|b)     mostly one of these constants; string~(a|b) for the examples of a parser
//	&T              a pointer that is never nil
//	Key:k#1 T       the field Key, with the name k and the number 1 on the wire
//	declared        an argument that holds no command
func describe(m *command.Method) string {
	if m == nil {
		return "no commands"
	}

	var lines []string
	for _, f := range m.Forms {
		line := join(f.Params.Fields, ", ", func(p command.Field) string { return describeShape(p.Shape) })
		switch {
		case f.Other:
			line = "(" + f.Name + "): " + line
		case f.Name != "":
			line = f.Name + ": " + line
		}
		lines = append(lines, line)
	}
	if m.Unknown != "" {
		lines = append(lines, "unknown: "+m.Unknown)
	}
	return strings.Join(lines, "\n")
}

func describeShape(s *command.Shape) string {
	length := strings.TrimPrefix(fmt.Sprint(s.Len), "0")
	switch s.Kind {
	case command.Pointer:
		if s.Required {
			return "&" + describeShape(s.Elem)
		}
		return "*" + describeShape(s.Elem)
	case command.Bytes:
		return "[" + length + "]byte"
	case command.List:
		return "[" + length + "]" + describeShape(s.Elem)
	case command.Map:
		return "map[" + describeShape(s.Elem.Fields[0].Shape) + "]" + describeShape(s.Elem.Fields[1].Shape)
	case command.Struct:
		return s.Name + "{" + join(s.Fields, ", ", describeField) + "}"
	case command.Choice, command.Either:
		return string(s.Kind) + "(" + join(s.Fields, " | ", describeField) + ")"
	case command.Encoded:
		prefix := strings.TrimSuffix(fmt.Sprintf("%x/%x", s.Prefix, s.Flags), "/")
		return strings.TrimPrefix(prefix+"+", "+") + string(s.Format) + "(" + join(s.Fields, ", ", describeField) + ")"
	}
	return describeScalar(s)
}

func describeScalar(s *command.Shape) string {
	name := func(c command.Constant) string { return cmp.Or(c.Name, c.Value) }
	kind := string(s.Kind) + strings.TrimPrefix(fmt.Sprint(s.Bits), "0")
	switch {
	case s.Fixed != nil:
		return "=" + name(*s.Fixed)
	case s.Constants != nil:
		return kind + "(" + join(s.Constants, "|", name) + ")"
	case s.Examples != nil:
		return kind + "~(" + strings.Join(s.Examples, "|") + ")"
	case s.Any:
		return "any"
	case s.Binary:
		return "binary " + kind
	}
	return kind
}

func describeField(f command.Field) string {
	label := f.Name
	if f.Wire != "" && f.Wire != f.Name {
		label += ":" + f.Wire
	}
	if f.Number != 0 {
		label += fmt.Sprint("#", f.Number, f.Encoding)
	}
	if f.Inline {
		label = "inline"
	}
	if f.Quoted {
		label += " quoted"
	}
	return strings.TrimSpace(label + " " + describeShape(f.Shape))
}

func join[T any](list []T, separator string, text func(T) string) string {
	var texts []string
	for _, item := range list {
		texts = append(texts, text(item))
	}
	return strings.Join(texts, separator)
}
