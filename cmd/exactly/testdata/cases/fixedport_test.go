package cases

import (
	"net"
	"os"
	"testing"
	"time"
)

func work() {
	for range 100 {
		time.Sleep(time.Millisecond)
	}
}

// Both tests are correct: go test never runs a package twice at once.
func TestPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:18431")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	work()
}

func TestFile(t *testing.T) {
	if err := os.WriteFile("scratch.db", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	work()
	if err := os.Remove("scratch.db"); err != nil {
		t.Fatal(err)
	}
}
