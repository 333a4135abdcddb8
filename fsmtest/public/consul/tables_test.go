package consul

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hashicorp/consul/agent/consul/fsm"
	"github.com/hashicorp/consul/agent/consul/state"
	"github.com/hashicorp/consul/agent/structs"
	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// TestTables has keys, locks and sessions as well as nodes and services.
func TestTables(t *testing.T) {
	fsmtest.Run(t, fsmtest.Options{
		New: func(t testing.TB) raft.FSM {
			gc, err := state.NewTombstoneGC(time.Hour, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			machine, err := fsm.New(gc, hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			return machine
		},
		Command:  draw,
		Describe: func(data []byte) string { return fmt.Sprintf("type %d: %q", data[0], data[1:]) },
	})
}

func draw(r *rand.Rand) []byte {
	node, key, session := fmt.Sprintf("node%d", r.IntN(3)), fmt.Sprintf("key%d", r.IntN(4)), fmt.Sprintf("%08x-0000-0000-0000-000000000000", r.IntN(4))
	operations := []api.KVOp{api.KVSet, api.KVSet, api.KVDelete, api.KVDeleteTree, api.KVLock, api.KVUnlock}
	switch r.IntN(8) {
	case 0, 1:
		return register(r.IntN(3), r.IntN(3))
	case 2:
		return encode(structs.DeregisterRequestType, &structs.DeregisterRequest{Node: node, ServiceID: []string{"", "web"}[r.IntN(2)]})
	case 3:
		return encode(structs.SessionRequestType, &structs.SessionRequest{Op: structs.SessionCreate, Session: structs.Session{ID: session, Node: node}})
	case 4:
		return encode(structs.SessionRequestType, &structs.SessionRequest{Op: structs.SessionDestroy, Session: structs.Session{ID: session}})
	}
	return encode(structs.KVSRequestType, &structs.KVSRequest{
		Op: operations[r.IntN(len(operations))], DirEnt: structs.DirEntry{Key: key, Value: []byte{byte(r.IntN(3))}, Session: session},
	})
}

func encode(t structs.MessageType, request interface{}) []byte {
	data, err := structs.Encode(t, request)
	if err != nil {
		panic(err)
	}
	return data
}
