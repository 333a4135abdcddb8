package fsmgen

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

type request struct {
	Op, Token, Name string
	SessionID       uint64
}

func formOf(op, field string, kind command.Kind) *command.Form {
	body := &command.Shape{Kind: command.Struct, Fields: []command.Field{
		{Name: "Op", Wire: "Op", Shape: &command.Shape{Kind: command.String, Fixed: &command.Constant{Value: op}}},
		{Name: field, Wire: field, Shape: &command.Shape{Kind: kind, Bits: 64}}}}
	data := &command.Shape{Kind: command.Encoded, Format: command.JSON, Carrier: command.Bytes,
		Fields: []command.Field{{Shape: body}}}
	return &command.Form{Name: op, Other: op == "other",
		Params: &command.Shape{Kind: command.Struct, Fields: []command.Field{{Shape: data}}}}
}

// effectOf applies a request to a machine whose kinds each need a value from another source.
func effectOf(r request, index uint64, issued map[any]bool) (fsmprogram.Effect, *image.Image) {
	switch {
	case r.Op == "open":
		token := fmt.Sprint("token-", index*index)
		issued[token], issued[index] = true, true
		field := image.Part{Name: ".Token", Image: image.NewLeaf(image.Quoted, token, false)}
		return fsmprogram.Succeeded, image.Join([]image.Part{field})
	case r.Op == "reply" && issued[r.Token], r.Op == "index" && issued[r.SessionID],
		r.Op == "recorded" && r.Name == "from a test", r.Op == "constant" && r.Name == "from the source":
		return fsmprogram.Succeeded, nil
	case r.Op == "hangs":
		return fsmprogram.Hung, nil
	case r.Op == "panics":
		return fsmprogram.Panicked, nil
	}
	return fsmprogram.Rejected, nil
}

const logs = 100

// run returns the commands of some logs, and counts the effects of each kind.
func run(t *testing.T) (commands []string, counts map[string]int) {
	m := &command.Method{Forms: []*command.Form{formOf("index", "SessionID", command.Uint),
		formOf("reply", "Token", command.String)}}
	for op := range strings.FieldsSeq("open recorded constant hangs panics other") {
		m.Forms = append(m.Forms, formOf(op, "Name", command.String))
	}
	recorded := []fsmlog.Log{{Entries: []fsmlog.Entry{{Data: []byte(`{"Name": "from a test", "Op": "open"}`)}}}}
	g := Constructor(command.NewEntries(m),
		&hints.Hints{Source: hints.Constants{Strings: []string{"from the source"}}})(recorded)

	counts = map[string]int{}
	for seed := range uint64(logs) {
		if seed == logs/2 { // it must not hang again
			g = g.Renewed(recorded)
		}
		g.Begin(seed)
		issued := map[any]bool{}
		effect := fsmprogram.Succeeded
		for index := uint64(7_000_001); index < 7_000_030 && effect <= fsmprogram.Rejected; index++ {
			data, _ := g.Next(time.Unix(1e9, 0))
			var r request
			if err := json.Unmarshal(data, &r); err != nil || r.Op == "other" {
				t.Fatalf("%q is no command: %v", data, err)
			}

			var reply *image.Image
			effect, reply = effectOf(r, index, issued)
			g.Observe(fsmlog.Entry{Index: index, Data: data, IsGenerated: true},
				fsmprogram.Observation{Effect: effect, Reply: reply})
			commands = append(commands, string(data))
			if effect != fsmprogram.Rejected {
				counts[r.Op]++
			}
		}
	}
	return commands, counts
}

func TestEachKindSucceedsAndNoneDominates(t *testing.T) {
	_, counts := run(t)
	for _, op := range []string{"reply", "index", "recorded", "constant"} {
		if counts[op] == 0 {
			t.Errorf("%s never succeeded: %v", op, counts)
		}
	}
	if counts["hangs"] == 0 || counts["hangs"] > 2 || counts["panics"] == 0 || counts["panics"] > logs/5 {
		t.Errorf("got %v, want one or two hangs, and few panics", counts)
	}
}

func TestTheSameSeedsGiveTheSameCommands(t *testing.T) {
	first, _ := run(t)
	if second, _ := run(t); !slices.Equal(first, second) {
		t.Error("two generators differ")
	}
}

func TestAPayloadOfUnknownTypeIsNotGenerated(t *testing.T) {
	m := &command.Method{Forms: []*command.Form{formOf("put", "Data", command.Bytes)}}
	if Constructor(command.NewEntries(m), &hints.Hints{}) == nil {
		t.Error("got no generator for bytes that are not decoded")
	}
	m.Unknown = "it has a decoder of its own"
	if Constructor(command.NewEntries(m), &hints.Hints{}) != nil {
		t.Error("got a generator")
	}
	m.Forms[0].IsKnown = true
	if Constructor(command.NewEntries(m), &hints.Hints{}) == nil {
		t.Error("got no generator, though only another kind has that decoder")
	}
}
