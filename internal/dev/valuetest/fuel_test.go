//go:build cgo

package valuetest

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// Each method returns about n bytes of records that exactjson must look at.
const costlyProgram = `package values
import ("encoding/json"; "net/netip"; "slices"; "time")
type Program struct{ calls int }
func New() *Program { return new(Program) }

type Stamp struct{ time.Time }
type Row struct{ At time.Time; Name string; Tags map[string]int }
type Order struct{ ID int; At time.Time; From netip.Addr; Note string; Extra map[string]any }

var at = time.Unix(0, 0).In(time.FixedZone("", 3600))

func list[T any](n int, item T) []T {
	text, _ := json.Marshal(item)
	return slices.Repeat([]T{item}, n/len(text))
}
func (*Program) Stamps(n int) []Stamp { return list(n, Stamp{at}) }
func (*Program) Rows(n int) []Row { return list(n, Row{At: at, Name: "\ufffd", Tags: map[string]int{"a": 1}}) }
func (*Program) Orders(n int) []Order {
	return list(n, Order{ID: 1, At: at, From: netip.IPv6Loopback(), Extra: map[string]any{"color": "red", "size": 7}})
}
`

func TestRecordsWithinReplyBytesHaveEnoughFuel(t *testing.T) {
	longtest.Require(t, "builds a module")
	n := startProgram(t, testfiles.Write(t, map[string]string{"go.mod": "module example.com/values\n\ngo 1.27\n",
		"program.go": costlyProgram}))

	const largestReply = 3 << 20 // of a query
	budget := canister.DefaultLimits().Fuel / largestReply
	for _, method := range []string{"stamps", "rows", "orders"} {
		a, err := n.Submit(t.Context(), fsm.Message{Kind: fsm.KindUpdate, Canister: "values", Method: method,
			Arg: []byte("[500000]")})
		check(t, err)
		if size := uint64(len(a.Reply)); size < 500000 || a.Fuel/size > budget {
			t.Errorf("%s is %v with %d bytes and %d units of fuel, want at most %d a byte", method, a.Status, size, a.Fuel,
				budget)
		}
	}
}
