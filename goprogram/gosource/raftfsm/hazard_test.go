package raftfsm

import "testing"

// os.Remove fails once the server has put a file into the folder.
func TestRemovesFolders(t *testing.T) {
	for name, want := range map[string]bool{"RemoveAll": true, "Remove": false} {
		s := sourceOf(t, "type T struct{}; func (*T) Apply(*raft.Log) any { os."+name+"(``); return nil }")
		if s.Candidates()[0].RemovesFolders() != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
