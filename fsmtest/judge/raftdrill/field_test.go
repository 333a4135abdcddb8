package raftdrill

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

func TestNoLineCoversAllTables(t *testing.T) {
	place := image.Place{Store: ".db", Table: `["a"]`}
	for kind, isOffered := range map[string]bool{".db[*][*]": false, ".db[*][*].seen": true, `.db["a"][*]`: true} {
		f := field{kind: kind, isDatabase: isAllTables(kind, place)}
		if line := f.lineIn(accept.Divergence); (line != "") != isOffered {
			t.Errorf("%s: got %q", kind, line)
		}
	}
}
