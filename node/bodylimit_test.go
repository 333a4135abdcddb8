package node

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

// pausedMachine applies no entry while pause is locked.
type pausedMachine struct {
	Machine
	pause *sync.RWMutex
}

func (m pausedMachine) Apply(entry *raft.Log) any {
	m.pause.RLock()
	defer m.pause.RUnlock()
	return m.Machine.Apply(entry)
}

// A change of limits is acknowledged once the leader has applied it. A follower must not refuse by the old limit then.
func TestFollowerBehindARaisedLimit(t *testing.T) {
	const leader, follower = 0, 1
	c := newCluster(t, 2, func(cfg *Config) { cfg.ElectionTimeout = time.Minute })
	c.cfgs[leader].ElectionTimeout = 2 * time.Second // the only candidate, and slow to step down on a busy machine
	var pause sync.RWMutex
	c.cfgs[follower].Wrap.Machine = func(m Machine) Machine { return pausedMachine{m, &pause} }
	c.start(follower)
	c.start(leader)
	c.install(c.client(), "counter")
	c.agree()
	pause.Lock()
	defer pause.Unlock()
	c.mustChange(c.client(leader), "", fsm.Message{Kind: fsm.KindLimits, Arg: []byte("ArgBytes=3MiB")})
	url := "http://" + c.nodes[follower].HTTPAddr() + "/v1/canisters/counter/update/add"
	arg := make([]byte, 3<<20)
	for _, body := range []io.Reader{bytes.NewReader(arg), io.MultiReader(bytes.NewReader(arg))} {
		request, err := http.NewRequestWithContext(c.ctx, http.MethodPost, url, body)
		if err != nil {
			t.Fatal(err)
		}
		response, err := c.http.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(response.Body)
		if _ = response.Body.Close(); response.StatusCode != http.StatusOK {
			t.Errorf("Content-Length %d: %s, %s", request.ContentLength, response.Status, text)
		}
	}
}
