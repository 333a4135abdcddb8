package upgrade

import "testing"

// helperHash returns the hash of Book.bids in a program whose method has the body, and may call these helpers.
func helperHash(t *testing.T, body string) string {
	f := sortingFixture(t, body+` }
func up(a, b Bid) int { return 1 }
func down(a, b Bid) int { return -1 }
func insert(l *[]Bid, by func(a, b Bid) int) { slices.BinarySearchFunc(*l, Bid{}, by) }
func add(l *[]Bid, order func(a, b Bid) int) { insert(l, order) }
func arrange(l []Bid, desc bool) { slices.SortFunc(l, func(a, b Bid) int { _ = desc; return 0 }) }
func rearrange(l []Bid, reversed bool) { arrange(l, reversed) }
func (b *Book) sort(sign int) { slices.SortFunc(b.bids, func(x, y Bid) int { return sign }) `)

	hashes := ""
	for _, s := range f.Sorters(f.program().State) {
		if s.Field == "bids" {
			hashes += s.Hash + " "
		}
	}
	return hashes
}

func TestHashOfASortingHelper(t *testing.T) {
	for _, c := range []struct {
		name, old, next string
		isEdited        bool
	}{
		{"another call", "insert(&b.bids, up)", "insert(&b.bids, up); insert(&b.bids, up)", false},
		{"call for another field", "insert(&b.bids, up)", "l := b.by[k]; insert(&l, down); insert(&b.bids, up)", false},
		{"through a wrapper", "insert(&b.bids, up)", "add(&b.bids, up)", false},
		{"another function", "insert(&b.bids, up)", "insert(&b.bids, down)", true},
		{"another function in a wrapper", "add(&b.bids, up)", "add(&b.bids, down)", true},
		{"another direction", "arrange(b.bids, true)", "arrange(b.bids, false)", true},
		{"another direction in a wrapper", "rearrange(b.bids, true)", "rearrange(b.bids, false)", true},
		{"another direction for a method", "b.sort(1)", "b.sort(-1)", true},
		{"swapped directions", "arrange(b.bids, true); arrange(b.by[k], false)",
			"arrange(b.bids, false); arrange(b.by[k], true)", true},
		{"the same direction", "arrange(b.bids, true)",
			"const on = true; arrange(b.bids, on); rearrange(b.bids, true)", false},
		{"for another field", "arrange(b.bids, true)", "arrange(b.bids, true); arrange(b.by[k], false)", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if isEdited := helperHash(t, c.old) != helperHash(t, c.next); isEdited != c.isEdited {
				t.Errorf("the hash has changed: %t, want %t", isEdited, c.isEdited)
			}
		})
	}
}
