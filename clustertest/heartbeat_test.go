package clustertest

import (
	"testing"
	"time"
)

// A heartbeat runs once a second without clients. Its calls cause no further heartbeats, so the run comes to rest, and
// its property is judged.
func TestHeartbeatsWithoutClients(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := counter(layer)
		o.Programs, o.Without = []Program{{Path: "testdata/heartbeat.wat"}}, []string{"clock"}
		Run(t, o, func(c *Client) {
			var before, after uint64
			c.Call("note")
			began := time.Now()
			c.Call("notes").Scan(&before)
			time.Sleep(20 * time.Second)
			c.Call("notes").Scan(&after)
			if n, took := after-before, time.Since(began); n < 10 || n > uint64(took/time.Second)+5 {
				c.Errorf("%d heartbeats in %v", n, took)
			}
		})
	})
}
