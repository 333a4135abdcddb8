package node

import "testing"

// Release 77f368f refuses a peer with any other engine name, so a rolling upgrade from it depends on this one.
func TestHandshakeKeepsItsEngineName(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.leader()
	if got := c.nodes[0].current().members.Hello().Engine; got != "wasmtime-44.0.0" {
		t.Errorf("the handshake names the engine %q", got)
	}
}
