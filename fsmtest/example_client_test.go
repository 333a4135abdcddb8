package fsmtest_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// server stands for the user's server. It sets and reads keys.
type server struct {
	raft  *raft.Raft
	store *toy
}

func (s *server) handle(request string) (string, error) {
	if strings.HasPrefix(request, "set ") {
		return "ok", s.raft.Apply([]byte(request), time.Second).Error()
	}
	if err := s.raft.Barrier(time.Second).Error(); err != nil { // without this line, the test fails
		return "", err
	}
	return s.store.get(strings.TrimPrefix(request, "get ")), nil
}

// keys is the model: one map.
type keys map[string]string

func (k keys) Do(request []byte) any {
	words := strings.Fields(string(request))
	if words[0] == "get" {
		return k[words[1]]
	}
	k[words[1]] = words[2]
	return "ok"
}

// testServer is TestServer in the server's own package.
func testServer(t *testing.T) {
	fsmtest.Run(t, fsmtest.Options{
		New:     func(t testing.TB) raft.FSM { return newToy() },
		Command: toyCommand,
		Client: &fsmtest.Client{
			Model: func() fsmtest.Model { return keys{} },
			Operation: func(r *rand.Rand) []byte {
				if r.IntN(2) == 0 {
					return fmt.Appendf(nil, "get k%d", r.IntN(3))
				}
				return fmt.Appendf(nil, "set k%d v%d", r.IntN(3), r.IntN(1000))
			},
			Do: func(r *raft.Raft, machine raft.FSM, request []byte) (any, error) {
				return (&server{r, machine.(*toy)}).handle(string(request))
			},
		},
	})
}

// Several clients set and read keys while replicas fail. Each must be answered as by one map.
func ExampleClient() { _ = testServer }
