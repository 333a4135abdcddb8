package apicompat

import (
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

const beforeMove = `
-- p/p.go --
package p
type Report struct { Count int }
func (Report) Merge(...Report) {}
func New() *Report { return nil }
type row struct { Cells []cell 'json:"cells"' }
type Kind string
type totals struct { ByKind map[Kind]uint64 'json:"by_kind"' }
type cell struct { Text string 'json:"text"' }
`

const afterMove = `
-- p/p.go --
package p
import "example.org/m/p/internal/wire"
type Report = wire.Summary
func New() *Report { return nil }
type row struct { Cells []wire.Cell 'json:"cells"' }
type Kind = wire.Kind
type totals struct { ByKind map[wire.Kind]uint64 'json:"by_kind"' }
-- p/internal/wire/wire.go --
package wire
type Kind string
type Summary struct { Count int }
func (Summary) Merge(...Summary) {}
type Cell struct { Text string 'json:"text"' }
`

func listModule(t *testing.T, files string) []string {
	t.Helper()
	files = strings.ReplaceAll(files, "'", "`") + "-- go.mod --\nmodule example.org/m\ngo 1.26\n"
	tree, err := txtar.FS(txtar.Parse([]byte(files)))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	names, err := Go(dir)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := JSON(dir)
	if err != nil {
		t.Fatal(err)
	}
	return append(names, objects...)
}

func TestMissing_TypesMovedBelowInternal(t *testing.T) {
	released := listModule(t, beforeMove)
	if missing := Missing(released, listModule(t, afterMove)); len(missing) > 0 {
		t.Errorf("missing after a plain move: %q", missing)
	}
	changed := strings.NewReplacer("Count int", "Count uint", "Text string", "Text []string").Replace(afterMove)
	want := []string{"pkg p, type Report struct, Count int", "json text string"}
	if missing := Missing(released, listModule(t, changed)); !slices.Equal(missing, want) {
		t.Errorf("missing after a move with changes: %q, want %q", missing, want)
	}
}

func TestMissing_UnexportedFieldEndsComparability(t *testing.T) {
	const source = "-- p/p.go --\npackage p\ntype Port struct { socket *int }\ntype Pair [2]Port\n"
	now := listModule(t, strings.Replace(source, "*int", "[]int", 1))
	want := []string{"pkg p, type Pair comparable", "pkg p, type Port comparable"}
	if missing := Missing(listModule(t, source), now); !slices.Equal(missing, want) {
		t.Errorf("missing %q, want %q", missing, want)
	}
}

func TestMissing_MovedInternalPackage(t *testing.T) {
	released := []string{"pkg p, func Serve(internal/chaosrun/simtest.Server)"}
	if missing := Missing(released, []string{"pkg p, func Serve(internal/harness/simtest.Server)"}); missing != nil {
		t.Errorf("missing after the move: %q", missing)
	}
	if Missing(released, []string{"pkg p, func Serve(internal/harness/simtest.Test)"}) == nil {
		t.Error("another type of the moved package is accepted")
	}
}
