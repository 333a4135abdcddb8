package symbol

import "testing"

func TestInPackages(t *testing.T) {
	paths := []string{"example.com/fuzz-me/magic.v2", "shop"}
	for name, want := range map[string]bool{
		"example.com_fuzz_me_magic_2ev2.__Box_.Open": true,
		"shop.New":                     true,
		"shop_lockstep_main_guest.run": false,
		"shopping.New":                 false,
		"example.com_fuzz_me_magic.v2": false,
		"":                             false,
	} {
		if got := InPackages([]string{name}, paths)[0]; got != want {
			t.Errorf("%q: got %v, want %v", name, got, want)
		}
	}
}

func TestSourceNames(t *testing.T) {
	paths := []string{"example.com/fuzz-me/magic.v2", "queue"}
	for name, want := range map[string]string{
		"queue.__Queue_.InvariantLength_fm":           "queue.(*Queue).InvariantLength-fm",
		"example.com_fuzz_me_magic_2ev2.__Box_.Open":  "magic.v2.(*Box).Open",
		"queue.__my_list_.each_range1":                "queue.(*my_list).each-range1",
		"queue.Item.is_due.func1":                     "queue.Item.is_due.func1",
		"queue.__Set_go.shape.int__.Add":              "queue.(*Set[...]).Add",
		"queue.Pair_go.shape.int_go.shape.bool_.Swap": "queue.Pair[...].Swap",
		"slices.Sort_go.shape.__int_go.shape.int_":    "slices.Sort[...]",
		"internal_runtime_maps.__Map_.Get":            "internal_runtime_maps.(*Map).Get",
		"canister_query_tune_fm":                      "canister_query_tune_fm",
		"":                                            "",
	} {
		if got := SourceNames([]string{name}, paths)[0]; got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}
