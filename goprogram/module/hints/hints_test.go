package hints

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestLoadIgnoresPlacesThatDoNotFit(t *testing.T) {
	d, err := candid.Parse(`service : { put : (opt record { tags : vec record { text; nat8 } }) -> (text) }`)
	if err != nil {
		t.Fatal(err)
	}
	section := Section{Places: []Place{{Method: "put", Path: []string{"0", Element, "tags", Element, "1"}, Type: "fits"}}}
	for _, path := range [][]string{nil, {"1"}, {"-1"}, {"x"}, {"0", "tags"}, {"0", Element, Element}, {"0", Element, "other"}} {
		section.Places = append(section.Places, Place{Method: "put", Path: path, Type: "unfit"})
	}
	section.Places = append(section.Places, Place{Method: "gone", Path: []string{"0"}, Type: "unfit"})

	h := Load(func(string) []byte { return []byte(section.Encode()) }, d)
	number := d.Methods["put"].Args[0].Elem.Fields[0].Type.Elem.Fields[1].Type
	if len(h.byType) != 1 || h.Of(number).Type != "fits" {
		t.Errorf("got %d hints, and %+v for the number", len(h.byType), h.Of(number))
	}
}

func TestAnOlderModuleHasOnlyConstants(t *testing.T) {
	sections := map[string][]byte{ConstantsMetadata: []byte(`{"strings":["root"]}`)}
	h := Load(func(name string) []byte { return sections[name] }, new(candid.Description))
	if h.HasTypes() || len(h.Source.Strings) != 1 || h.Param("put", 0) != "" {
		t.Errorf("got %+v", h)
	}
}
