package fsmcheck

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

func TestFilesOfAReadDatabaseAreNoUnreadStorage(t *testing.T) {
	for _, c := range []struct {
		name   string
		survey image.Survey
		want   bool
	}{
		{name: "memory"},
		{name: "pebble", survey: image.Survey{Database: true, Files: true}},
		{name: "plain files", survey: image.Survey{Files: true}, want: true},
		{name: "an unread store beside a database", survey: image.Survey{Database: true, Store: true}, want: true},
	} {
		if got := hasUnreadStorage(&c.survey); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
