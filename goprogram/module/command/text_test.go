package command

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
)

func TestTextResemblesGo(t *testing.T) {
	level := &Shape{Kind: Int, Bits: 8, Constants: []Constant{{Name: "Low", Value: "1"}, {Value: "2"}}}
	body := &Shape{Kind: Choice, Fields: []Field{field("Point", pointShape), field("Name", stringShape)}}
	origin := []any{int64(0), int64(0)}

	for _, c := range []struct {
		shape *Shape
		value any
		want  string
	}{
		{stringShape, "a\n", `"a\n"`},
		{timeShape, someTime, `2026-03-04T05:06:07.000000008Z`},
		{&Shape{Kind: Duration}, int64(90 * time.Second), `1m30s`},
		{pointerTo(boolShape), nil, `nil`},
		{listOf(floatOf(64)), []any{1.5, 0.0}, `[1.5, 0]`},
		{mapOf(stringShape, boolShape), []any{[]any{"b", true}, []any{"a", false}}, `map["b": true, "a": false]`},

		// A constant has its name, if the source gives it one.
		{level, choice{index: 0}, `Low`},
		{level, choice{index: 1}, `2`},
		{level, choice{2, int64(7)}, `7`},
		{&Shape{Kind: String, Fixed: &Constant{Name: "opPut", Value: "put"}}, nil, `"put"`},

		// A struct leaves out its zero fields, except for its kind and for pointers to zero.
		{pointShape, []any{int64(0), int64(2)}, `point{Y: 2}`},
		{structOf("", field("Op", fixedTo("")), field("Key", stringShape)), []any{nil, ""}, `{Op: ""}`},
		{structOf("", field("A", pointerTo(intOf(8))), field("B", pointerTo(intOf(8)))),
			[]any{int64(0), nil}, `{A: 0}`},

		{body, choice{0, origin}, `point{}`},
		{body, choice{1, "a"}, `Name("a")`},

		{encodedAs(JSON, boolShape, pointShape), []any{true, origin}, `true + point{}`},
		{encodedAs(Verbatim), []any{}, `""`},
		{with(encodedAs(Verbatim), func(s *Shape) { s.Prefix = []byte{1, 0xab} }), []any{}, `0x01ab`},
		{with(encodedAs(JSON, boolShape), func(s *Shape) { s.Prefix, s.PrefixName = []byte{1}, "kindSet" }),
			[]any{true}, `kindSet + true`},
	} {
		if got := c.shape.text(c.value, calltext.Bytes); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestTextCutsALongList(t *testing.T) {
	message, m := roundTrip(t, encodedAs(JSON, listOf(boolShape)), slices.Repeat([]any{true}, 1000))
	want := "([" + strings.Repeat("true, ", maxText/len("true, ")) + "…])"
	if got := m.Text(message); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
