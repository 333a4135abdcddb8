package link

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// listen is a layer on a free port of this machine.
func listen(t *testing.T, cluster, self string, peers map[string]string) (*Layer, string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	layer := NewLayer(Config{Self: self, Cluster: cluster, Peers: peers, Timeout: 30 * time.Second}, l)
	t.Cleanup(func() { _ = layer.Close() })
	return layer, l.Addr().String()
}

// next accepts a connection and returns the result of its first Read.
func next(layer *Layer) <-chan error {
	found := make(chan error, 1)
	go func() {
		conn, err := layer.Accept()
		if err == nil {
			_, err = conn.Read(make([]byte, 1))
		}
		found <- err
	}()
	return found
}

// Two clusters whose addresses are mixed up must not exchange a byte of Raft, and both must say why.
func TestOtherClusterIsRefused(t *testing.T) {
	blue, addr := listen(t, "blue", "n2", map[string]string{"n1": "", "n2": ""})
	red, _ := listen(t, "red", "n1", map[string]string{"n2": addr, "n1": ""})
	accepted := next(blue)
	_, err := red.Dial("n2", 30*time.Second)
	if err == nil || !strings.Contains(err.Error(),
		`connection with node n2 refused: node n1 belongs to cluster "red", node n2 to cluster "blue"`) {
		t.Errorf("dialling side: %v", err)
	}
	if err := <-accepted; err == nil ||
		!strings.Contains(err.Error(), `connection with node n1 refused: node n1 belongs to cluster "red"`) {
		t.Errorf("accepting side: %v", err)
	}
	if _, err := red.Dial("n7", time.Second); err == nil || !strings.Contains(err.Error(), `"n7" is not a peer`) {
		t.Errorf("unknown peer: %v", err)
	}
}

// The handshake of a program without framing gets a refusal that it can read.
func TestOlderVersionIsTold(t *testing.T) {
	layer, addr := listen(t, "test", "n2", map[string]string{"n1": ""})
	accepted := next(layer)
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte("LSRP\x01\x04test\x02n1\x02n2")); err != nil {
		t.Fatal(err)
	}
	said, err := readHandshakeResponse(conn)
	if err != nil || !strings.Contains(said.refusal, "version 1, this program speaks version 3") {
		t.Errorf("answer %+v, %v", said, err)
	}
	if err := <-accepted; !errors.Is(err, errHandshake) {
		t.Errorf("accepting side: %v", err)
	}
}

// A peer without rule set 9 gets no connection of any kind, whichever side dials. The current replica records why.
func TestReleaseBefore011IsRefused(t *testing.T) {
	const want = "runs a release before 0.11.0, and lacks rule set 9: stop all replicas"
	current := Hello{Cluster: "test", From: "n1", Rules: 10, Members: []string{"n1", "n2"}}
	old := Hello{Cluster: "test", From: "n2", Rules: 8, Members: current.Members}

	for _, use := range []purpose{purposeRaft, purposeCheckpoint, purposeAsk, purposeNote, purposeOutcalls} {
		// The old replica has no such check, so the test speaks for it.
		server, addr := listen(t, "test", "n1", nil)
		known := introduce(server, current)
		serveAll(server)
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		said, err := clientHandshake(conn, handshakeRequest{purpose: use, to: "n1", Hello: old}, 30*time.Second)
		if err != nil || !strings.Contains(said.refusal, want) || len(known.Mismatches()) != 1 {
			t.Errorf("purpose %d, accepted: %+v, %v, %v", use, said, err, known.Mismatches())
		}

		client, _ := listen(t, "test", "n1", map[string]string{"n2": welcomeOnce(t, &old)})
		known = introduce(client, current)
		_, err = client.dial("n2", use, 30*time.Second)
		if err == nil || !strings.Contains(err.Error(), want) || len(known.Mismatches()) != 1 {
			t.Errorf("purpose %d, dialled: %v, %v", use, err, known.Mismatches())
		}
	}
}

// welcomeOnce returns the address of a peer that accepts one handshake, whatever it says.
func welcomeOnce(t *testing.T, own *Hello) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })

	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		if _, err := readHandshakeRequest(conn); err == nil {
			_, _ = conn.Write(handshakeResponse{hello: own}.encode()) // the dialler reports a failure
		}
	}()
	return l.Addr().String()
}

// introduce sets what a layer says about its node in handshakes.
func introduce(layer *Layer, own Hello) *Acquaintances {
	known := NewAcquaintances(own, func(Mismatch) {})
	layer.cfg.Acquaintances = func() *Acquaintances { return known }
	return known
}

// A replica ends all its connections when it learns its cluster's identity. A question that this cuts off must not pass for an absent peer.
func TestAskAgainAfterAHangUp(t *testing.T) {
	server, addr := listen(t, "test", "n2", nil)
	introduce(server, Hello{Cluster: "test", Rules: OldestRules, From: "n2", Members: []string{"n1", "n2"}})
	go func() {
		if conn, err := server.Accept(); err == nil {
			_ = conn.Close()
		}
		serveAll(server)
	}()
	client, _ := listen(t, "test", "n1", map[string]string{"n1": "", "n2": addr})
	if hello, err := client.Ask("n2", 30*time.Second); hello == nil {
		t.Errorf("n2 was not heard: %v", err)
	}
}

// A probe returns the peer's handshake even if the two nodes do not match. Both record the mismatch.
func TestAsk(t *testing.T) {
	own := Hello{Cluster: "test", Rules: OldestRules, From: "n2", Members: []string{"n1", "n2", "n3"}}
	server, addr := listen(t, "test", "n2", nil)
	there := introduce(server, own)
	serveAll(server)
	for from, fits := range map[string]bool{"n1": true, "n9": false} {
		client, _ := listen(t, "test", from, map[string]string{"n2": addr})
		hello := own
		if hello.From = from; !fits {
			hello.Members = []string{"n2", "n9"}
		}
		here := introduce(client, hello)
		heard, err := client.Ask("n2", 30*time.Second)
		if heard == nil || heard.From != "n2" || len(heard.Members) != 3 {
			t.Fatalf("%s heard %+v, %v", from, heard, err)
		}
		var refused *RefusedError
		if fits != (err == nil) || !fits && !errors.As(err, &refused) {
			t.Errorf("%s: %v", from, err)
		}
		if !fits && (len(here.Mismatches()) != 1 || len(there.Mismatches()) != 1) {
			t.Errorf("%+v, %+v", here.Mismatches(), there.Mismatches())
		}
	}
}

// A checkpoint connection goes to its handler. Raft's listener sees only a closed connection.
func TestCheckpointsHaveATaker(t *testing.T) {
	server, addr := listen(t, "test", "n2", map[string]string{"n1": ""})
	client, _ := listen(t, "test", "n1", map[string]string{"n2": addr})
	server.TakeCheckpoints(func(from string, conn net.Conn) {
		all, err := io.ReadAll(io.LimitReader(conn, 5))
		if _, werr := conn.Write([]byte(from + " said " + string(all))); err != nil || werr != nil {
			t.Error(err, werr)
		}
	})
	accepted := next(server)
	conn, err := client.DialCheckpoint("n2")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte("hello")); err != nil {
		t.Fatal(err)
	}
	answer := make([]byte, len("n1 said hello"))
	if _, err := io.ReadFull(conn, answer); err != nil || string(answer) != "n1 said hello" {
		t.Errorf("%q, %v", answer, err)
	}
	if err := <-accepted; err != io.EOF {
		t.Errorf("Raft's side saw %v, want the end of a connection", err)
	}
}

// Nothing is sent or read any more once a layer is closed, on connections of both directions.
func TestCloseEndsEveryConnection(t *testing.T) {
	server, addr := listen(t, "test", "n2", map[string]string{"n1": ""})
	client, _ := listen(t, "test", "n1", map[string]string{"n2": addr})
	accepted := next(server)
	conn, err := client.Dial("n2", 30*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-accepted; err == nil {
		t.Error("an accepted connection outlives its layer")
	}
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a dialled connection outlives its layer: %v", err)
	}
	if _, err := client.DialCheckpoint("n2"); err == nil {
		t.Error("a closed layer dials")
	}
	if err := client.Close(); err != nil {
		t.Errorf("closed twice: %v", err)
	}
}
