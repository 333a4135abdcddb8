package gosymbol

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
