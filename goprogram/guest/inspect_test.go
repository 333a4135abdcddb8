//go:build linux

package guest

import (
	"errors"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/jsoncall"
)

// level accepts only the numbers 0 to 2 in JSON, and panics for 9.
type level int

func (l *level) UnmarshalJSON(text []byte) error {
	switch string(text) {
	case "0", "1", "2":
		*l = level(text[0] - '0')
	case `"top"`:
		*l = 3 // its own text, 3, is refused
	case "9":
		panic("no such level")
	default:
		return errors.New("invalid level")
	}
	return nil
}

func TestInspect(t *testing.T) {
	const accepted, refused = "bytes: ", "reject: a value of guest.level that its unmarshaler refuses"
	for _, c := range []struct {
		name         string
		method       int
		unmarshalers bool
		arg, want    string
	}{
		{name: "valid value", unmarshalers: true, arg: "(2)", want: accepted},
		{name: "refused value", unmarshalers: true, arg: "(3)", want: refused},
		{name: "refused value, only decoded", arg: "(3)", want: accepted},
		{name: "value from the unmarshaler", unmarshalers: true, arg: `(record { "json.text" = "\"top\"" })`,
			want: accepted},
		{name: "argument that does not decode", unmarshalers: true, arg: "(true)", want: accepted},
		{name: "JSON that does not decode", arg: "[3]", want: accepted},
		{name: "JSON whose unmarshaler panics", arg: "[9]", want: "trap: panic: no such level"},
		{name: "unknown method", method: 1, arg: "(2)", want: "trap: invalid inspection"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			useJSON()
			jsoncall.LinkJSONValues()
			r.install(method(func(level) { panic("the method has run") }, ""))

			request := codec.Inspection{Method: c.method, Unmarshalers: c.unmarshalers, Arg: r.argumentOf(c.arg)}
			r.expect(r.send(string(request.Encode()), Inspect), c.want)
		})
	}
}

func TestTruncatedInspectionTraps(t *testing.T) {
	r := newReplica(t)
	r.install(method(func() {}, ""))
	r.expect(r.send("\x00", Inspect), "trap: invalid inspection")
}
