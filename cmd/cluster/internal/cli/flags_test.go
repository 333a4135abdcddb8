package cli

import (
	"testing"

	"github.com/lockstep-raft/lockstep/node"
)

func TestParsePeer(t *testing.T) {
	got, err := ParsePeer("n2=a:1,b:2")
	if err != nil || got != (node.Peer{ID: "n2", Raft: "a:1", HTTP: "b:2"}) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, text := range []string{"", "n2", "n2=a:1", "=a:1,b:2"} {
		if _, err := ParsePeer(text); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}
