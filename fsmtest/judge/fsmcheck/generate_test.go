package fsmcheck_test

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/fsmgen"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// toyGenerator returns the generator for the toy's commands, such as "add KEY".
func toyGenerator() func([]fsmlog.Log) fsmprogram.Generator {
	m := &command.Method{}
	for _, kind := range toyKinds {
		key := command.Field{Name: "key", Shape: &command.Shape{Kind: command.String}}
		data := &command.Shape{Kind: command.Encoded, Format: command.Verbatim, Carrier: command.Bytes,
			Prefix: []byte(kind + " "), Fields: []command.Field{key}}
		params := &command.Shape{Kind: command.Struct, Fields: []command.Field{{Shape: data}}}
		m.Forms = append(m.Forms, &command.Form{Name: kind, Params: params})
	}
	return fsmgen.Constructor(command.NewEntries(m), &hints.Hints{})
}

func TestGeneratedEntries(t *testing.T) {
	onlyAdds := []fsmlog.Log{logOf("add a", "add b")}
	for _, c := range []struct {
		trait      string
		logs       []fsmlog.Log
		word, text string
	}{
		{trait: "correct", word: "held"},
		{trait: "loses-field", logs: onlyAdds, word: "1 of snapshots", text: `Apply("own `},
		{trait: "panics", logs: onlyAdds, word: "held", text: "no such key"},
		{trait: "exits", logs: onlyAdds, word: "held", text: "Apply ended the process"},
		{trait: "denied-fails", logs: onlyAdds, word: "held", text: "the sandbox denied their actions"},
	} {
		t.Run(c.trait, func(t *testing.T) {
			if c.trait != "correct" {
				longtest.Require(t, "starts many processes")
			}
			p, o := toyRun(t, c.trait)
			p.NewGenerator = toyGenerator()
			o.Steps = 240
			o.NeedAllKinds = c.trait == "correct"

			result, err := fsmcheck.Search(t.Context(), p, c.logs, o)
			if word, text := textOf(check(t, result, err)); word != c.word || !strings.Contains(text, c.text) {
				t.Errorf("got %s, want %s with %q:\n%s", word, c.word, c.text, text)
			}
		})
	}
}
