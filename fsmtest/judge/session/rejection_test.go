package session

import (
	"errors"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

func TestIsRejection(t *testing.T) {
	type response struct {
		rows int
		error
	}
	type status struct{ OK bool }

	rule := &image.Rule{Modules: []string{"github.com/lockstep-raft/lockstep"}}
	failed := errors.New("full")
	for want, replies := range map[bool][]any{
		true:  {failed, false, "error: not found", &response{error: failed}, status{}},
		false: {nil, true, 0, "done", &response{rows: 1}, status{OK: true}, []string{"not"}},
	} {
		for _, reply := range replies {
			if got := IsRejection(rule.Reply(reply)); got != want {
				t.Errorf("IsRejection(%#v) = %v, want %v", reply, got, want)
			}
		}
	}
}
