package clustertest

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func TestAFalsePropertyShowsChangedFields(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	withoutShrinking(t)
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := Options{Layer: layer, Programs: []Program{{Name: "leases", Path: "../examples/leases/buggy"}}}
		mustFail(t, o, func(c *Client) {
			for range 20 { // a fault may delay the renewal until the other lease has expired too
				c.Call("Acquire", "L", "alice")
				time.Sleep(2 * time.Second)
				c.Call("Acquire", "L", "bob")
				c.Call("Renew", "L", "alice")
				time.Sleep(2 * time.Second)
			}
		}, `Renew\(.*\n +leases\["\w"\]\[\d\]\.Until: \S+ → \S+\n.* InvariantOneHolder\(\) → error: lock`)
	})
}
