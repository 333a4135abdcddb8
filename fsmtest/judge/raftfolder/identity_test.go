package raftfolder_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
)

func TestMembersDivergeAndStrangersAreRefused(t *testing.T) {
	// Each letter is an entry, and gives its time. Its case does not change the data.
	for logs, want := range map[string]string{
		"abcd abcd":    "0 conflicts, history from 1",
		"abcd axcd":    "1 conflicts, history from 3",
		"ab xycd abcd": "2 conflicts, history from 3",
		"abcd ABcd":    "0 conflicts, history from 1",
		"abcd wxyz":    "two clusters",
		"abcd ABCD":    "two clusters",
		"ab ab xy":     "two clusters",
	} {
		t.Chdir(t.TempDir())
		var dirs []string
		for i, log := range strings.Fields(logs) {
			dirs = append(dirs, fmt.Sprint(i))
			for j, letter := range log {
				raftfiles.Append(t, dirs[i], &raft.Log{Index: uint64(j + 1), Term: 2,
					Data: []byte(strings.ToLower(string(letter))), AppendedAt: time.Unix(9, int64(letter))})
			}
		}

		c, err := open(t, dirs...)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%d conflicts, history from %d", len(c.Conflicts), c.History.First())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", logs, got, want)
		}
	}
}

// The leader of term 3 has restored a backup at index 4, where the deposed leader b keeps an entry.
func TestNoopOfRestoreVouchesForNoStaleEntry(t *testing.T) {
	t.Chdir(t.TempDir())
	for dir, terms := range map[string]string{"a": "123.33", "b": "122233"} {
		entries := logOf(terms)
		entries[len(entries)-2].Type = raft.LogNoop
		raftfiles.Append(t, dir, entries...)
		raftfiles.Snapshot(t, dir, entries[len(entries)-1], nil)
	}

	c, err := open(t, "a", "b")
	must(t, err)
	if got := termsOf(t, c.History); !strings.HasSuffix(got, "3.33") {
		t.Errorf("the history is %q", got)
	}
}
