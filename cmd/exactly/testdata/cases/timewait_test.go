package cases

import (
	"fmt"
	"net"
	"syscall"
	"testing"
)

// free says whether nothing at all uses a port, not even a closed connection.
func free(port int) bool {
	fd, _ := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	defer syscall.Close(fd)
	return syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}

func TestFirstFreePort(t *testing.T) {
	port := 18500
	for !free(port) {
		port++
	}
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, _ := net.Dial("tcp", l.Addr().String())
	s, _ := l.Accept()
	s.Close()
	c.Close()
	t.Log("port", port)
}
