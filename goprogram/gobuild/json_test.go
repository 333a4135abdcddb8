package gobuild

import (
	"bytes"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestJSONReplyIsCandid(t *testing.T) {
	for want, reply := range map[string]codec.JSONReply{
		`(variant { JSON = blob "[1]" })`: {Text: []byte("[1]")},
		`(variant { Err = "busy" })`:      {Text: []byte("busy"), Failed: true},
		`(variant { Err = "busy" }, "a.B a.C")`: {Text: []byte("busy"), Failed: true,
			Sentinels: []string{"a.B", "a.C"}},
	} {
		message := reply.Append(nil)
		got, err := candid.Decode(message, map[uint32]string{candid.Hash("JSON"): "JSON", candid.Hash("Err"): "Err"})
		if got != want {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
		if class := callresult.Of("replied", message, nil); (class == callresult.ErrorReply) != reply.Failed {
			t.Errorf("%s has the class %d", want, class)
		}

		if again, ok := codec.ParseJSONReply(message); !ok || !bytes.Equal(again.Append(nil), message) {
			t.Errorf("%s is parsed as %v, %t", want, again, ok)
		}
		for n := range message {
			if _, ok := codec.ParseJSONReply(message[:n]); ok {
				t.Errorf("%d bytes of %s are parsed", n, want)
			}
		}
	}
}

func TestCommandsTakeFieldsByTag(t *testing.T) {
	s, err := load(t.Context(), testfiles.Write(t, map[string]string{"go.mod": "module a\ngo 1.24\n", "a.go": `package a
type T struct{}
func New() *T { return &T{} }
type Order struct {
	Customer int "json:\"uid,omitempty\""
	Title    int "json:\"name\""
	Name     int "json:\"title/short\""
	A, B     int "json:\"twice\""
}
func (*T) Put(o Order, more []struct{ Other int "json:\"uid\"" }) {}
`}))
	if err != nil {
		t.Fatal(err)
	}
	_, did, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}

	for text, want := range map[string]string{
		`[{"uid": 1}, [{"uid": 2}]]`:      `[{"a":0,"b":0,"customer":1,"name":0,"title":0},[{"other":2}]]`,
		`[{"name": 1}, []]`:               `[{"a":0,"b":0,"customer":0,"name":1,"title":0},[]]`,
		`[{"title/short": 1}, []]`:        `[{"a":0,"b":0,"customer":0,"name":1,"title":0},[]]`,
		`[{"twice": 1}, []]`:              "",
		`[{"uid": 1, "Customer": 1}, []]`: "",
		`[{}, [{"title/short": 1}]]`:      "",
	} {
		message, err := candidjson.Encode(text, d.Methods["put"].Args)
		if got, _ := candidjson.Decode(message, d.Methods["put"].Args); got != want {
			t.Errorf("%s: got %s (%v), want %s", text, got, err, want)
		}
	}
}
