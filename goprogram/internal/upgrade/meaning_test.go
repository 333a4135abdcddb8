package upgrade

import (
	"fmt"
	"slices"
	"testing"
)

func TestMeaning(t *testing.T) {
	f := newFixture(t, sample{"sort", "package sort; func Slice(any, func(i, j int) bool) {}"}, sample{"m", `
package app
import "sort"
func New() *T { return nil }
type T struct{ counts [8]int }
type (Status int; Perm uint64; Size int; Bit uint8; Slot int)
const (Pending Status = iota + 1; _; StatusEnd; numStates; Default = Pending)
const (Read = Perm(1) << iota; Write; All = Read | Write)
const (KB Size = 1 << (10 * (iota + 1)); Limit = Size(10))
const (plain = iota; setting = 5)
func (t *T) Count(s Status) { t.counts[s]++ }
const (First Bit = iota)
func (b Bit) mask() uint64 { return 1 << b }
const (Front Slot = iota)
type Slots [4]int
func (s *Slots) add(i Slot) { s[i]++ }
var names [8]string
func name(p Perm) string { return names[p] }
func (a Size) Less(b Size) bool { return int(a) < int(b) }
type Book struct{ bids []int }
func (b *Book) sort(local []int) { sort.Slice(b.bids, nil); sort.Slice(local, nil) }
`})
	meaning := (&Analysis{Source: f.Source, Program: f.program()}).meaning(newDigester(f.Source))

	var got []string
	for _, enum := range meaning.Enums {
		text := fmt.Sprint(enum.Type, " escapes=", enum.Escapes)
		for _, c := range enum.Constants {
			kinds := [...]string{"derived", "listed", "scaled", "literal", "sentinel", "setting"}
			text += fmt.Sprintf(", %s=%d %s", c.Name, c.Value, kinds[c.Kind])
			if c.Flag {
				text += " flag"
			}
		}
		got = append(got, text)
	}
	for _, c := range meaning.Comparisons {
		got = append(got, c.Name)
	}

	want := []string{
		". escapes=true, plain=0 listed",
		".Bit escapes=true, First=0 listed",
		".Perm escapes=false, Read=1 listed flag, Write=2 listed flag, All=3 derived",
		".Size escapes=false, KB=1024 scaled, Limit=10 setting",
		".Slot escapes=true, Front=0 listed",
		".Status escapes=true, Pending=1 listed, StatusEnd=3 listed, numStates=4 sentinel, Default=1 derived",
		"Size.Less",
		"the comparison of the field bids",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
