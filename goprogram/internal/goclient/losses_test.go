package goclient

import (
	"go/types"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

// Only a type that always loses is refused. Package exactjson decides on the values of the others.
func TestLosses(t *testing.T) {
	code := sourcetest.Load(t, "m", `package m
		import "sync"
		type Time struct{ wall int }
		func (Time) MarshalJSON() ([]byte, error)
		func (*Time) UnmarshalJSON([]byte) error
		type Masked string
		func (Masked) AppendText([]byte) ([]byte, error)
		type Appended struct{ n int }
		func (Appended) AppendText([]byte) ([]byte, error)
		func (*Appended) UnmarshalText([]byte) error
		type Checked int
		func (*Checked) UnmarshalJSON([]byte) error
		type A struct{ ID int }
		type Defined Time
		type Tree struct{ Children []*Tree; cache Defined; Skipped Defined "json:\"-\"" }

		var fineMap map[string]Time
		var fineLocked struct{ sync.Mutex; A; Done struct{}; Mu *sync.Mutex }
		var fineTree Tree
		var fineAppended Appended
		var fineChecked []Checked
		var fineRow struct{ Cells []map[string]any }
		var fineShadow struct{ A; ID string }

		var defined struct{ At *Defined; Again Defined }
		var masked map[string][]Masked`,
		map[string]string{"sync": "package sync; type Mutex struct{ state int }"})

	paths := map[string]string{"defined": "v.At m.Defined", "masked": "v[][] m.Masked"}
	for _, v := range gotypes.Objects[*types.Var](code.Root.Types) {
		l := lossFinder{seen: map[types.Type]bool{}}
		l.visit(v.Type(), "v")

		var got []string
		for _, loss := range l.found {
			got = append(got, loss.path, lossName(loss.typ))
		}
		if strings.Join(got, " ") != paths[v.Name()] {
			t.Errorf("%s has the losses %q, want %q", v.Name(), got, paths[v.Name()])
		}
	}
}
