package gobuild

import (
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestHintsHaveWhatTheInterfaceLoses(t *testing.T) {
	s, err := load(t.Context(), testfiles.Write(t, map[string]string{"go.mod": "module shop\ngo 1.24\n", "a.go": `package shop

import ("path"; "regexp"; "strings"; "time")

type Size string
const (Small Size = "small"; Large Size = "large")
func (*Size) UnmarshalJSON([]byte) error { return nil }
type Key [4]byte
type Item struct { Sizes map[Key]*Size; Mode string; Day time.Weekday; Next *Item; File, Key, Fit string }

var code = regexp.MustCompile("^[a-z]+$")

type T struct{}
func New() *T { return &T{} }
func (*T) Put(item *Item, maxCount int) (int, Size, error) {
	switch item.Mode { case "fast", "slow": }
	if !strings.HasSuffix(strings.ToLower(item.File), ".pdf") && path.Ext(item.File) != ".c" { return 0, "", nil }
	switch { case strings.HasPrefix(item.Key, "k%"), strings.TrimSpace(item.Key) == "root": }
	if 7 < maxCount || code.MatchString(item.Mode) { return 0, "", nil }
	return 1, Size(item.Fit), nil
}
`}))
	if err != nil {
		t.Fatal(err)
	}
	p, did, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}
	h := hints.Load(func(string) []byte { return []byte(hintsSection(&s.classifier, p)) }, d)

	field := func(t *candid.Type, name string) *candid.Type {
		for _, f := range t.Resolved().Fields {
			if f.String() == name {
				return f.Type
			}
		}
		return nil
	}
	put := d.Methods["put"]
	item := put.Args[0].Elem
	entry := field(item, "sizes").Elem
	for want, of := range map[string]*candid.Type{
		"{shop.Key  4 {[] []} {[] []} false}":                              field(entry, "0"),
		"{shop.Size  0 {[] [large small]} {[] []} true}":                   field(entry, "1").Elem,
		"{  0 {[] []} {[] [fast slow]} false}":                             field(item, "mode"),
		"{time.Weekday time.Weekday 0 {[5 1 6 0 4 2 3] []} {[] []} false}": field(item, "day"),
		"{  0 {[] []} {[] [a.pdf b.pdf a.c b.c]} false}":                   field(item, "file"),
		"{  0 {[] []} {[] [k%a k%b root]} false}":                          field(item, "key"),
		"{  0 {[] [large small]} {[] []} false}":                           field(item, "fit"),
		"{  0 {[] []} {[7] []} false}":                                     put.Args[1],
	} {
		if got := fmt.Sprint(*h.Of(of)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}

	if result := field(field(put.Results[0], "Ok"), "1"); h.Of(result).Type != "shop.Size" {
		t.Errorf("the second result has %+v", h.Of(result))
	}
	if got := fmt.Sprint(h.Param("put", 1), h.Patterns()); got != "max_count[^[a-z]+$]" {
		t.Errorf("got the parameter and the patterns %s", got)
	}
}
