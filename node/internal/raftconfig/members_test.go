package raftconfig

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// surveyOf parses members given by their stored addresses. The prefixes are: - non-voter, ! silent, * joining, < has
// not applied the roster, ~ lacks the goal. a is the leader.
func surveyOf(text string) *ClusterStatus {
	s := &ClusterStatus{Index: 5, Leader: "a", Heard: map[string]MemberStatus{}, Goal: 8}
	places := map[string]Place{}
	for word := range strings.FieldsSeq(text) {
		address := strings.TrimLeft(word, "-!*<~")
		has := func(sign string) bool { return strings.Contains(strings.TrimSuffix(word, address), sign) }
		m := MemberOf(raft.Server{ID: raft.ServerID(address[:1]), Address: raft.ServerAddress(address)})
		m.Voter, places[m.ID] = !has("-"), Place{m.ID + ":1", m.ID + ":2"}
		s.Members = append(s.Members, m)
		now := MemberStatus{Life: "old", Joining: has("*"), Applied: 9, Committed: 9, Places: places}
		if has("<") {
			now.Applied = 4
		}
		if has("~") {
			now.Committed = 7
		}
		if !has("!") {
			s.Heard[m.ID] = now
		}
	}
	return s
}

func TestBegin(t *testing.T) {
	for _, c := range []struct {
		members string
		request Request
		want    string
	}{
		{"a b c", Request{Add, "d", Place{"[::1]:1", "d:2"}, ""}, "false d?http=d%3A2&intent=join&raft=%5B%3A%3A1%5D%3A1 <nil>"},
		{"a b c", Request{Add, "d", Place{"c:1", "d:2"}, ""}, "addresses of its own"},
		{"a b c", Request{Add, "c", Place{"d:1", "d:2"}, ""}, "a member already"},
		{"a b c?intent=leave", Request{Action: Add, ID: "c"}, "true c <nil>"},
		{"a b c d e f g h i", Request{Action: Add, ID: "j"}, "at most 9"},
		{"a b c d e f g h i", Request{Action: Replace, ID: "j", Old: "b"}, "false j?intent=join&replaces=b <nil>"},
		{"a b c -d?intent=join", Request{Action: Remove, ID: "b"}, "cluster member remove d"},
		{"a b !c -d?intent=join&replaces=b", Request{Action: Remove, ID: "d"}, "false d?intent=leave <nil>"},
		{"a b c d *e", Request{Action: Replace, ID: "f", Old: "b"}, "e is joining"},
		{"a b c d *e", Request{Action: Replace, ID: "e", Old: "e"}, "true e?intent=join <nil>"},
		{"a b c", Request{Action: Replace, ID: "b", Old: "b"}, "true b?intent=join&not-life=old <nil>"},
		{"a b !c", Request{Action: Demote, ID: "b"}, "no majority"},
		{"a b c !d !e", Request{Action: Remove, ID: "e"}, "true e?intent=leave <nil>"},
		{"a b c", Request{Action: Remove, ID: "x"}, "the members are a, b, c"},
	} {
		m, err := surveyOf(c.members).Begin(c.request)
		if got := fmt.Sprintln(m.Voter, m.Address(), err); !strings.Contains(got, c.want) {
			t.Errorf("%s, %+v: %s, want %s", c.members, c.request, got, c.want)
		}
	}
}

func TestNext(t *testing.T) {
	names := map[Op]string{0: "nothing", Store: "store", TakeVote: "take vote", Drop: "drop", HandOn: "hand on"}
	for members, want := range map[string]string{
		"a b -c?intent=rest":              "nothing false  <nil>",
		"a b -c?intent=join":              "store true c <nil>",
		"a b -*c?intent=join":             "c is catching up",
		"a b -~c?intent=join":             "c is catching up",
		"a b -!c?intent=join":             "c does not answer",
		"a <b !c -d?intent=join":          "no majority",
		"a b -c?intent=join&not-life=old": "old disk",
		"a b c?intent=join":               "take vote true c?",
		"a b !c d?replaces=c":             "drop true c <nil>",
		"a b d?replaces=c":                "store true d <nil>",
		"a?intent=leave !b c d":           "hand on true c <nil>",
		"a <b c?intent=leave":             "no majority",
		"a b c *d e?intent=leave":         "d is joining",
	} {
		step, err := surveyOf(members).Next()
		if got := fmt.Sprintln(names[step.Op], step.Member.Voter, step.Member.Address(), err); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", members, got, want)
		}
	}
}

// The newer of a flag and a stored address wins, and an older roster never reverts the address book.
func TestBook(t *testing.T) {
	var kept []byte
	keep := func(text []byte) error { kept = text; return nil }
	start := func(flag string) *AddressBook {
		b := NewAddressBook("a", []Member{{ID: "a"}, {ID: "b", Raft: flag}})
		if err := b.Load(kept); err != nil {
			t.Fatal(err)
		}
		return b
	}
	news := func(index uint64, at string) Update {
		return Update{Roster: Roster{index, surveyOf("a b?raft=" + at + " c").Members}, Places: map[string]Place{"c": {Raft: "heard"}}}
	}
	for i, step := range []struct {
		flag string
		news Update
		want string
	}{{"old", news(5, "moved"), "moved"}, {"old", news(4, "earlier"), "moved"}, {"new", news(6, "moved"), "new"}, {"new", news(7, "again"), "again"}} {
		if _, err := start(step.flag).Learn(step.news, keep); err != nil {
			t.Fatal(err)
		}
		if b := start(step.flag); b.Dial("b") != step.want || b.Dial("c") != "heard" {
			t.Errorf("step %d: b is at %q, c at %q; want %q", i, b.Dial("b"), b.Dial("c"), step.want)
		}
	}
	b := start("new")
	if _, err := b.Learn(news(8, "lost"), func([]byte) error { return errors.New("disk") }); err == nil || b.Roster().Index != 7 {
		t.Error("a roster counts that was not stored")
	}
	if b.Dials("d", "d?raft=logged"); b.Dial("d") != "logged" {
		t.Error("a member that only the log has is not found")
	}
	_, _ = b.Learn(Update{Roster: Roster{9, surveyOf("a c").Members}}, keep)
	if b.Dials("b", "b?raft=again"); b.Dial("b") == "again" {
		t.Error("a member that has left is dialled at its stored place")
	}
	_, _ = b.Learn(news(10, "corrected"), keep)
	if b.Dials("b", "b?raft=again"); b.Dial("b") != "corrected" { // raft tries a removed member a last time
		t.Errorf("a member that came back is dialled at %q", b.Dial("b"))
	}
	if b.Load([]byte(`{"index":9}`)) == nil {
		t.Error("a roster without members was loaded")
	}
}

// Data folders of format 5 must stay readable forever.
func TestStoredRoster(t *testing.T) {
	want := Member{ID: "d", Place: Place{"d:1", "d:2"}, Intent: Join, Replaces: "a", NotLife: "x"}
	if got := MemberOf(raft.Server{ID: "d", Suffrage: raft.Nonvoter, Address: "d?http=d%3A2&intent=join&not-life=x&raft=d%3A1&replaces=a"}); got != want {
		t.Errorf("in the log: %+v", got)
	}
	b := NewAddressBook("b", []Member{{ID: "b"}, {ID: "d", Raft: "old:1"}})
	err := b.Load([]byte(`{"index":9,"members":[{"id":"a","voter":true},{"id":"d","voter":false,"raft":"d:1","http":"d:2","intent":"join","replaces":"a","not_life":"x"}],
"founders":["a"],"outdated":{"d":{"raft":"old:1"}},"hearsay":{"a":{"raft":"a:1"}}}`))
	if got, _ := b.Roster().Find("d"); err != nil || got != want || b.Dial("d") != "d:1" || b.Dial("a") != "a:1" || b.InitialMembers()[0] != "a" {
		t.Errorf("in node.json: %+v, %v", b.state.Load(), err)
	}
}
