package check

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// resultHeader begins a reply of the type variant { Ok; Err : text }.
const resultHeader = "DIDL\x01\x6b\x02\xbc\x8a\x01\x7f\xc5\xfe\xd2\x01\x71\x01\x00"

func TestErrorReplies(t *testing.T) {
	const (
		undecided = "no update succeeded, and c.put returned the error denied (the commonest of 3 errors). Name calls"
		warning   = "c.put never succeeded: 3 calls, most often returned an error: denied"
	)
	replies := map[rune]history.Event{
		'o': {Text: "replied", Data: history.Value{Bytes: resultHeader + "\x00"}},
		'e': {Text: "replied", Data: history.Value{Bytes: resultHeader + "\x01\x06denied"}},
		'f': {Text: "replied", Data: history.Value{Bytes: resultHeader + "\x01\x04full"}},
		'c': {Text: "replied", Data: history.Value{Bytes: resultHeader + "\x01\x80\x40denied", Size: 8213, Hash: 1}},
		'u': {Text: "replied: the session has not kept the reply"},
		't': {Text: "trapped: oops"},
	}
	generated := history.Header{Canisters: []string{"c"}, Parameters: []history.Parameter{history.GeneratedCalls}}
	withCommand := generated
	withCommand.Command = "make test"
	for _, c := range []struct {
		name     string
		header   history.Header
		put, set string // the replies of two methods
		// sentence and warnings are parts of those of the verdict.
		sentence, warnings string
	}{
		{name: "only errors", header: generated, put: "efe", sentence: undecided},
		{name: "errors and traps", header: generated, put: "eee", set: "tt", sentence: undecided},
		{name: "long errors", header: generated, put: "cuc", sentence: undecided},
		{name: "one success", header: generated, put: "eeo"},
		{name: "one method succeeds", header: generated, put: "efe", set: "eo", warnings: warning},
		{name: "named calls", header: history.Header{Canisters: []string{"c"}}, put: "efe", warnings: warning},
		{name: "beside a command", header: withCommand, put: "efe", warnings: warning},
	} {
		var h calls
		for method, ends := range map[string]string{"c.put": c.put, "c.set": c.set} {
			for _, end := range ends {
				h.add(method, history.Update, history.OK, replies[end].Text)
				h[len(h)-1].Data = replies[end].Data
			}
		}
		c.header.Replicas = 3
		v := Judge(t.Context(), &history.Log{Header: c.header, Events: h}, Config{})
		doubted := strings.Contains(v.Sentence, "no update succeeded")
		if doubted != (c.sentence != "") || !strings.Contains(v.Sentence, c.sentence) ||
			strings.Join(v.Warnings, "; ") != c.warnings {
			t.Errorf("%s: %s", c.name, v.Sentence)
		}
	}
}
