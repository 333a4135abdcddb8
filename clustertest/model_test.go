package clustertest

import (
	"encoding/binary"
	"testing"
)

type sleeperModel struct{}

func (sleeperModel) Pause()                  {}
func (m sleeperModel) Peek(call Call) []byte { return m.Now(call) }

func (sleeperModel) Now(call Call) []byte {
	return binary.LittleEndian.AppendUint64(nil, uint64(call.Time.UnixNano()))
}

// Concurrent clients put a sleep and a later call into one round.
func TestTimeOfACallFollowsSleeps(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := counter(layer)
		o.Programs = []Program{{Path: "testdata/sleeper.wat"}}
		o.Model = func() any { return sleeperModel{} }
		Run(t, o, func(c *Client) {
			c.Parallel(4, func(c *Client) {
				for range 3 {
					c.Call("now")
					c.Call("pause")
					c.Call("peek")
					c.Stale("peek")
				}
			})
		})
	})
}
