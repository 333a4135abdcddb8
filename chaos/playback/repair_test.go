package playback

import (
	"fmt"
	"testing"
)

func TestRepairsUseTheIDsOfRecentReplies(t *testing.T) {
	calls := Sequence{step("grant", `{}`, `{"id":"first-id-1","name":"short"}`, 0), step("grant", `{}`, `{"id":"later-id-2"}`, 0)}
	for arg, want := range map[string]string{
		`{"id":"stale-id-9","n":1}`:  `[{"id":"later-id-2","n":1} {"id":"first-id-1","n":1}]`,
		`{"id":"first-id-1"}`:        `[]`, // it failed for another reason
		`{"id":"of another length"}`: `[]`,
		`{"id":"other"}`:             `[]`,
	} {
		if got := fmt.Sprintf("%s", calls.Repairs([]byte(arg), nil)); got != want {
			t.Errorf("%s: got %s, want %s", arg, got, want)
		}
	}
}
