package fsm

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// shortenedNote is spelled out here because it is part of the state.
const shortenedNote = "... (the rest was too long to be kept for a retry)"

// clusterKeeping returns a cluster with the given SessionReplyBytes, and the puppet "p" as canister 2.
func clusterKeeping(t *testing.T, rules Rules, limit int) *replica {
	r := clusterUnder(t, rules, "(module)")
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "p", Module: puppet(t, "")}), StatusReplied)
	wantStatus(t, r.one(Message{Kind: KindLimits, Arg: fmt.Appendf(nil, "SessionReplyBytes=%d", limit)}), StatusReplied)
	return r
}

// wantRetry checks that a retry of msg gets its first result with the given text, also after a restore.
func (r *replica) wantRetry(msg Message, first Result, text string) {
	r.t.Helper()
	want := first
	want.Text = text
	restored := r.restored(Config{Engine: newEngine(r.t, canister.OptSpeed, sharedCache)})
	for _, on := range []*replica{r, restored} {
		if got := on.one(msg); !reflect.DeepEqual(got, want) {
			r.t.Errorf("the retry got\n%+v, want\n%+v", got, want)
		}
	}
}

func TestRules7_SessionsShortenLongRejects(t *testing.T) {
	x := func(n int) string { return strings.Repeat("x", n) }
	for name, tc := range map[string]struct {
		rules      Rules
		limit      int
		text, kept string
	}{
		"older rules":          {rules: Rules6, limit: 600, text: x(601), kept: x(601)},
		"at the limit":         {rules: Rules7, limit: 600, text: x(600), kept: x(600)},
		"above the limit":      {rules: Rules7, limit: 600, text: x(601), kept: x(550) + shortenedNote},
		"inside a character":   {rules: Rules7, limit: 600, text: x(548) + "€" + x(99), kept: x(548) + shortenedNote},
		"short, under limit 0": {rules: Rules7, text: x(512), kept: x(512)},
		"long, under limit 0":  {rules: Rules7, text: x(513), kept: x(462) + shortenedNote},
	} {
		t.Run(name, func(t *testing.T) {
			r := clusterKeeping(t, tc.rules, tc.limit)
			check := func(send func(Message) Result, s script) {
				msg := inSession(openSession(r), 1, run("p", s))
				first := send(msg)
				if first.Status != StatusRejected || first.Text != tc.text {
					t.Fatalf("the first answer is %+v, want the whole reject", first)
				}
				r.wantRetry(msg, first, tc.kept)
			}
			check(r.one, reject(tc.text))
			check(r.ends, call{to: 2, arg: reply(""), onReply: reject(tc.text)}.script())
		})
	}
}

// A refusal can quote an argument of any length.
func TestRules7_SessionsShortenLongRefusals(t *testing.T) {
	r := clusterKeeping(t, Rules7, 600)
	msg := inSession(openSession(r), 1, Message{Kind: KindLimits, Arg: []byte(strings.Repeat("\xff", 1000))})
	first := r.one(msg)
	wantStatus(t, first, StatusRefused)
	r.wantRetry(msg, first, first.Text[:550]+shortenedNote)
}

func TestRules7_ShortensTheTextsOfOlderRules(t *testing.T) {
	r := clusterKeeping(t, Rules6, 600)
	long := strings.Repeat("x", 700)
	rejecting := inSession(openSession(r), 1, run("p", reject(long)))
	replying := inSession(openSession(r), 1, run("p", reply(long)))
	first := r.one(rejecting)
	r.one(replying)
	dropped := r.one(replying)
	before := r.state.sessions

	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules7}.Message()), StatusReplied)
	r.wantRetry(rejecting, first, long[:550]+shortenedNote)
	r.wantRetry(replying, dropped, dropped.Text)
	if before.get(rejecting.Session).Result.Text != long {
		t.Error("an earlier state has changed")
	}
}
