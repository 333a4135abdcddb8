package chaos

import (
	"io"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

// realReplicaFlag makes this test binary run a replica, with or without a planted bug.
const realReplicaFlag = "--real-replica="

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && strings.HasPrefix(os.Args[1], realReplicaFlag) {
		os.Exit(realReplica(strings.TrimPrefix(os.Args[1], realReplicaFlag), os.Args[2:]))
	}
	goleak.VerifyTestMain(m)
}

// untilEnded waits for the signal, or the end of the parent.
func untilEnded(terminated <-chan os.Signal) {
	closed := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(closed)
	}()
	select {
	case <-terminated:
	case <-closed:
	}
}
