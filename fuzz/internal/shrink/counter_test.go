package shrink

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// The bug needs three calls of open, six of close, and a put with the last ID. Each case begins with 21 calls.
func TestCallsThatOnlyCountAreRemoved(t *testing.T) {
	target := newTarget(t)
	opens := strings.Repeat("user1 calls pkg.open\n", 14)
	for _, c := range []struct {
		name, opens, put string
		stride           int
		replies          bool
	}{
		{name: "by a guess", opens: opens, put: "(14)", stride: 1},
		{name: "if each takes two IDs", opens: opens, put: "(28)", stride: 2},
		{name: "from a repeated call", opens: "user1 calls pkg.open times 14\n", put: "(14)", stride: 1},
		{name: "by the reply", opens: opens, put: "(98)", stride: 7, replies: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			lastID := func(steps []sequence.Step) int { return c.stride * len(calls(steps, "open")) }
			m := &model{bug: atCall("put", func(put sequence.Step, before []sequence.Step) bool {
				isReady := len(calls(before, "open")) >= 3 && len(calls(before, "close")) == 6
				return isReady && integers(put)[0] == int64(lastID(before))
			})}
			if c.replies {
				m.reply = func(steps []sequence.Step) []byte {
					reply, err := candid.Encode(fmt.Sprintf("(%d : nat64)", lastID(steps)), nil)
					check(t, err)
					return reply
				}
			}

			given := parse(t, target, c.opens+strings.Repeat("user1 calls pkg.close\n", 6)+"user1 calls pkg.put "+c.put)
			f, _, err := newShrinker(m, target, failureOf(given), unlimited).minimize()
			check(t, err)
			if f.Trace.Size() != 10 {
				t.Errorf("want 10 calls:\n%s", textOf(target, f.Trace.Steps()))
			}
		})
	}
}

func TestChangedLiteralsKeepTheirTypes(t *testing.T) {
	s := relinkAdapter{newShrinker(&model{}, newTarget(t), failureOf(nil), unlimited)}
	get := parse(t, s.target, "user1 calls pkg.get (14)")[0]
	for text, want := range map[string]int64{"3": 3, "300": 14, "id-3": 14} {
		if got := integers(sequence.Step{Arg: s.editedArg(&get, map[int]string{0: text})})[0]; got != want {
			t.Errorf("%q gives %d, want %d", text, got, want)
		}
	}

	get.Arg = []byte(`[14, "a"]`)
	if got := string(s.editedArg(&get, map[int]string{1: "3"})); got != `[3, "a"]` {
		t.Errorf("got %s in JSON", got)
	}
}
