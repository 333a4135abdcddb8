package clustertest

import (
	"encoding/binary"
	"errors"
	"testing"

	"github.com/lockstep-raft/lockstep/clustertest/internal/values"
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

type binaryErrorModel struct{}

func (binaryErrorModel) Get() error { return errors.New("\xff: no such key") }

// A module replaces the bytes of an error's text that are not UTF-8.
func TestErrorThatIsNotUTF8(t *testing.T) {
	get := &method{Signature: values.NewSignature(nil, nil), name: "get"}
	for text, isRight := range map[string]bool{"\ufffd: no such key": true, "a: no such key": false} {
		call := Call{Reply: Reply{method: get, err: methodError(text)}}
		want, err := newModel(func() any { return binaryErrorModel{} }).judge(call, nil)
		if (want == nil) != isRight || err != nil {
			t.Errorf("for %q, the model wants %v (%v)", text, want, err)
		}
	}
}
