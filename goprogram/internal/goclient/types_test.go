package goclient

import (
	"go/types"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

func TestUndecodable(t *testing.T) {
	code := sourcetest.Load(t, "m", `package m
		type Money struct{ Cents int }
		func (Money) MarshalJSON() ([]byte, error)
		type Kind string
		func (Kind) MarshalJSON() ([]byte, error)
		type Level int
		func (Level) MarshalText() ([]byte, error)
		type Shape interface{ Area() int }
		type Opt[T any] struct{ value T }
		func (Opt[T]) MarshalJSON() ([]byte, error)
		func (*Opt[T]) UnmarshalJSON([]byte) error
		type Order struct{ Total Money }
		func (*Order) UnmarshalJSON([]byte) error
		type Drawing struct{ Shapes []Shape }
		func (*Drawing) UnmarshalJSON([]byte) error
		type Price struct{ Amount Money }
		func (Price) MarshalJSON() ([]byte, error)
		func (*Price) UnmarshalJSON([]byte) error
		type Tree struct{ Children []*Tree; Extra map[string]any; hidden Money }

		var goodOpt Opt[int]
		var goodKey map[Kind]int
		var goodDrawing Drawing
		var goodPrice Price
		var goodTree Tree
		var badFunc struct{ Retry func() }
		var badOpt Opt[Money]
		var badOrder *Order
		var badKey map[Level]int
		var badShapes struct{ A Drawing; B []Shape }`, nil)

	for _, v := range gotypes.Objects[*types.Var](code.Root.Types) {
		if why := undecodable(v.Type()); (why == "") != strings.HasPrefix(v.Name(), "good") {
			t.Errorf("%s: the obstacle is %q", v.Name(), why)
		}
	}
}
