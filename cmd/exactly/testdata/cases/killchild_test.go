package cases

import (
	"bytes"
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"
)

var ballast []byte

func TestMain(m *testing.M) {
	if to := os.Getenv("DIAL"); to != "" {
		ballast = bytes.Repeat([]byte{1}, 4<<20)
		c, _ := net.Dial("tcp", to)
		io.Copy(io.Discard, c)
		return
	}
	m.Run()
}

// Kills a child that has a connection, and prints when the parent learns of it.
func TestKill(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range 3 {
		child := exec.Command(os.Args[0])
		child.Env = []string{"DIAL=" + l.Addr().String()}
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		c, _ := l.Accept()
		time.Sleep(time.Second)
		began := time.Now()
		closed := make(chan time.Duration)
		go func() { io.Copy(io.Discard, c); closed <- time.Since(began) }()
		child.Process.Kill()
		child.Wait()
		t.Log("ended after", time.Since(began), "closed after", <-closed)
	}
}
