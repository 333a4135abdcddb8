//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// wallet has a hook that the tests replace between the versions.
type wallet struct {
	Name    string
	Balance int
	Rows    []Row
	ByName  map[string]int
	root    *keyNode
	tags    sync.Map
}

var (
	// restoreWallet is the rest of the running version's unmarshaler, and walletLoads counts its calls.
	restoreWallet func(*wallet)
	walletLoads   int
)

type walletFields wallet

func (w *wallet) MarshalBinary() ([]byte, error) { return json.Marshal((*walletFields)(w)) }

func (w *wallet) UnmarshalBinary(data []byte) error {
	walletLoads++
	err := json.Unmarshal(data, (*walletFields)(w))
	restoreWallet(w)
	return err
}

type keyNode struct {
	key         int
	left, right *keyNode
}

func dropping(c Config, names ...string) Config {
	c.Dropped = names
	return c
}

func TestBinaryHookMustKeepFields(t *testing.T) {
	keep, forget := func(*wallet) {}, func(w *wallet) { w.Balance = 0 }
	index := func(w *wallet) { w.ByName = map[string]int{w.Name: 1} }
	tagged := new(wallet)
	tagged.tags.Store("a", 1)
	large := strings.Repeat("a", roundTripBytes)

	many := make([]*wallet, 3*roundTripValues)
	for i := range many {
		many[i] = &wallet{Name: "a"}
	}
	many[len(many)-1].Balance = 1

	for _, c := range []struct {
		name      string
		wallets   []*wallet
		old, next func(*wallet)
		drop      string // the line that the upgrade needs
	}{
		{name: "kept", wallets: []*wallet{{Name: "a", Balance: 1, Rows: []Row{{1}}}}, old: keep, next: keep},
		{name: "omitted", wallets: []*wallet{{Balance: 1}}, old: forget, next: forget, drop: "wallet.Balance"},
		{name: "omitted without data", wallets: []*wallet{{Name: "a"}}, old: forget, next: forget},
		{name: "rounded", wallets: []*wallet{{Balance: 11}}, old: func(w *wallet) { w.Balance = 10 }, next: keep,
			drop: "wallet.Balance"},
		{name: "in the last of many", wallets: many, old: forget, next: keep, drop: "wallet.Balance"},
		{name: "in a large value", wallets: []*wallet{{Name: large, Balance: 1}}, old: forget, next: forget,
			drop: "wallet.Balance"},
		{name: "large and kept", wallets: []*wallet{{Name: large, Balance: 1}}, old: keep, next: keep},
		{name: "by the new version", wallets: []*wallet{{Rows: []Row{{1}}}}, old: keep,
			next: func(w *wallet) { clear(w.Rows) }, drop: "Row.ID"},
		{name: "moved beyond the sample", wallets: []*wallet{{Rows: []Row{{1}}}}, old: keep,
			next: func(w *wallet) { w.Rows = append(make([]Row, 2*sampledElements), w.Rows...) }},
		{name: "a sync.Map", wallets: []*wallet{tagged}, old: keep, next: keep, drop: "wallet.tags"},
		{name: "two fields", wallets: []*wallet{{Name: "a", Balance: 1}}, next: keep,
			old: func(w *wallet) { w.Name, w.Balance = "", 0 }, drop: "wallet.Name wallet.Balance"},
		{name: "rebuilt cache", wallets: []*wallet{{Name: "a", ByName: map[string]int{"a": 1}}}, old: index, next: index},
		{name: "dropped cache", wallets: []*wallet{{ByName: map[string]int{"a": 1}}},
			old: func(w *wallet) { clear(w.ByName) }, next: func(w *wallet) { clear(w.ByName) }, drop: "wallet.ByName"},
		{name: "tree in another form", wallets: []*wallet{{root: &keyNode{key: 1, right: &keyNode{key: 2}}}},
			old:  func(w *wallet) { w.root = &keyNode{key: 2, left: &keyNode{key: 1}} },
			next: func(w *wallet) { w.root = &keyNode{key: 2, left: &keyNode{key: 1}} }},
		{name: "tree without its keys", wallets: []*wallet{{root: &keyNode{key: 1}}}, drop: "keyNode.key",
			old: func(w *wallet) { w.root = new(keyNode) }, next: func(w *wallet) { w.root = new(keyNode) }},
		{name: "the old unmarshaler panics", wallets: []*wallet{{Balance: 1}}, next: keep},
	} {
		t.Run(c.name, func(t *testing.T) {
			restoreWallet = c.old
			data := save(t, only(c.wallets))

			restoreWallet = c.next
			like := only(c.wallets)
			expectOutcome(t, dropping(own, strings.Fields(c.drop)...), data, like, silent)
			if c.drop != "" {
				want := "^refused: .*onlyA.a.*keep.*//lockstep:drop " + c.drop + "$"
				expectOutcome(t, own, data, like, want)
				expectOutcome(t, dropping(own, "wallet.root"), data, like, want)
				expectOutcome(t, dropping(own, "wallet.MarshalBinary"), data, like, silent)
			}
		})
	}
}

func TestRoundTripsHaveABudget(t *testing.T) {
	var fuel uint64
	defer func(real func() uint64) { usedFuel = real }(usedFuel)
	usedFuel = func() uint64 { return fuel }

	for _, c := range []struct {
		name      string
		size      int
		fuel      uint64
		mostLoads int
	}{
		{name: "values", mostLoads: roundTripValues},
		{name: "bytes", size: roundTripBytes / 10, mostLoads: 10},
		{name: "fuel", fuel: roundTripFuel, mostLoads: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			wallets := map[int]*wallet{}
			for i := range 20 + 2*c.mostLoads {
				wallets[i] = &wallet{Name: strings.Repeat("a", c.size), Balance: 1}
			}
			restoreWallet = func(*wallet) { fuel += c.fuel }
			walletLoads = 0

			state := only(slices.Collect(maps.Values(wallets)))
			data := save(t, state)
			if walletLoads == 0 || walletLoads > c.mostLoads {
				t.Errorf("Save has called the unmarshaler %d times", walletLoads)
			}
			expectOutcome(t, own, data, state, silent)
		})
	}
}

// sparseImage has a hook that saves a large value in few bytes, and omits its stamp.
type sparseImage struct {
	pixels []byte
	cells  []struct{ n int8 }
	stamp  int
	draw   func()
}

func (s *sparseImage) MarshalBinary() ([]byte, error) {
	return json.Marshal([2]int{len(s.pixels), len(s.cells)})
}

func (s *sparseImage) UnmarshalBinary(data []byte) error {
	var lengths [2]int
	err := json.Unmarshal(data, &lengths)
	s.pixels = make([]byte, lengths[0])
	s.cells = make([]struct{ n int8 }, lengths[1])
	return err
}

func TestOneValueCannotExceedTheBudget(t *testing.T) {
	const large = searchedValues + 1
	var fuel uint64
	defer func(real func() uint64) { usedFuel = real }(usedFuel)
	usedFuel = func() uint64 { fuel += roundTripFuel / 100; return fuel }

	for _, c := range []struct {
		name  string
		image sparseImage
		want  string
	}{
		{"kept", sparseImage{pixels: make([]byte, large)}, silent},
		{"after many numbers", sparseImage{pixels: make([]byte, large), stamp: 1}, "^refused: .*is empty.*stamp$"},
		{"after many structs", sparseImage{cells: make([]struct{ n int8 }, large), stamp: 1},
			"^passed: onlyA.a is too large.*sparseImage.stamp"},
	} {
		t.Run(c.name, func(t *testing.T) {
			state := only(c.image)
			expectOutcome(t, own, save(t, state), state, c.want)
		})
	}
}
