package dryrun

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

func TestCompareAnswers(t *testing.T) {
	for _, test := range []struct{ name, before, after, repeated, want string }{
		{name: "large integers", before: `9007199254740992`, after: `9007199254740993`,
			want: ": 9007199254740992 → 9007199254740993"},
		{name: "lost element", before: `[1,2]`, after: `[1]`, want: "[1]: 2 → nothing"},
		{name: "added entry", before: `{}`, after: `{"a":null}`, want: `["a"]: nothing → null`},
		{name: "added and changed entry", before: `{"b":1}`, after: `{"a":0,"b":2}`, want: `["b"]: 1 → 2`},
		{name: "another order", before: `[1,2]`, after: `[2,1]`, want: ": [1,2] → [2,1]"},
		{name: "random order", before: `[1,2,3]`, after: `[2,3,1]`, repeated: `[3,1,2]`},
		{name: "change in random order", before: `[1,2]`, after: `[3,1]`, repeated: `[1,3]`, want: "[1]: 2 → 3"},
		{name: "nested random orders", before: `[[1,2],[3]]`, after: `[[3],[2,1]]`, repeated: `[[1,2],[3]]`},
		{name: "only the inner order is random", before: `[[1,2],[3]]`, after: `[[3],[2,1]]`, repeated: `[[3],[1,2]]`,
			want: ": [[1,2],[3]] → [[3],[2,1]]"},
	} {
		tree := func(text string) any {
			v, err := parseJSON(text)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}

		u := unordered{}
		if test.repeated != "" && !u.learn(tree(test.after), tree(test.repeated)) {
			t.Errorf("%s: more than the order is taken to be random", test.name)
		}
		var got string
		if d := u.compare(tree(test.before), tree(test.after)); d != nil {
			got = fmt.Sprintf("%s: %s → %s", d.path, answerText(d.before), answerText(d.after))
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestConstantsKeepTheirMeaning(t *testing.T) {
	type names = map[string]string
	for _, test := range []struct {
		name      string
		old, next names
		from, to  json.Number
	}{
		{name: "inserted", old: names{"0": "A", "1": "B"}, next: names{"0": "A", "1": "X", "2": "B"}, from: "1", to: "2"},
		{name: "renamed", old: names{"0": "A", "1": "B"}, next: names{"0": "A", "1": "X"}, from: "1", to: "1"},
		{name: "flags", old: names{"1": "R", "2": "W"}, next: names{"1": "R", "2": "X", "4": "W"}, from: "3", to: "5"},
		{name: "quantity", old: names{"100": "Max"}, next: names{"200": "Max"}, from: "100", to: "100"},
		{name: "old module without names", next: names{"0": "A", "1": "B"}, from: "1", to: "1"},
		{name: "new name for flags", old: names{"1": "R", "2": "W"}, next: names{"1": "R", "2": "W", "3": "RW"},
			from: "3", to: "3"},
	} {
		old, next := hints.Enums{"T": test.old}, hints.Enums{"T": test.next}
		before, after := sharedEnums(old, next)["T"], sharedEnums(next, old)["T"]
		if got := after.number(before.name(test.from)); got != test.to {
			t.Errorf("%s: the argument %s becomes %v, want %s", test.name, test.from, got, test.to)
		}
		if a, b := before.name(test.from), after.name(test.to); a != b {
			t.Errorf("%s: the answer %v becomes %v", test.name, a, b)
		}
	}
}
